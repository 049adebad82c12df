"""`shardbusctl keys`: its input forms, and its agreement with a real cluster."""

import collections
import gzip
import json

import pytest
from daemons import ctl, ctl_json
from waiting import wait_until

KEYS = [f"user-{i}" for i in range(40)] + ["größe €😀"] * 7 + ["{t}a", "{t}b"]
TEXT = "\n".join(KEYS) + "\n"


@pytest.fixture
def sample(tmp_path):
    def write(content, name="keys.txt"):
        path = tmp_path / name
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        return path
    return write


def placement(report, name):
    return next(one for one in report["placements"] if one["placement"] == name)


def test_counts_keys_and_traffic(sample):
    report = ctl_json("keys", sample(TEXT), "--shards", "12", "--nodes", "3")
    assert (report["keys"], report["traffic"], report["warnings"]) == (43, 49, [])
    assert (report["hottest"]["id"], report["hottest"]["traffic"]) == ("größe €😀", 7)
    assert placement(report, "modulo")["moved"]["shards"] == 9
    assert placement(report, "least-shards")["moved"]["shards"] == 3
    for one in report["placements"]:
        assert sum(node["traffic"] for node in one["nodes"]) == 49
        assert one["by_keys"]["max"] == max(node["keys"] for node in one["nodes"])
        assert one["by_keys"]["mean"] == pytest.approx(43 / 3, abs=1e-4)
    piped = ctl("--json", "keys", "-", "--shards", "12", "--nodes", "3", input=TEXT)
    assert json.loads(piped.stdout) == report


@pytest.mark.parametrize("content", [
    TEXT.encode("utf-8-sig"), TEXT.replace("\n", "\r\n"), TEXT.replace("\n", "\r"), TEXT[:-1],
    TEXT + "\x1a", "\n" + TEXT.replace("\n", "\n \n\n"), TEXT.encode("utf-16"),
    TEXT.encode("utf-16-le"), TEXT.encode("utf-16-be"), TEXT.encode("utf-32"),
    ("\n" * 32_603 + TEXT).encode("utf-16-le"),
], ids=range(11))
def test_encodings_and_line_ends_give_the_same(sample, content):
    assert ctl_json("keys", sample(content)) == ctl_json("keys", sample(TEXT))


@pytest.mark.parametrize("content, complaint", [
    ("\n\n", "no keys"), ("a\n" + "x" * 257, "line 2 has 257 bytes"), ("x" * 10_000, "line 1"),
    ("abcdef\ng\0hijk\n", "line 2 has a zero byte"), (gzip.compress(b"a\n"), "gzip"),
    (TEXT.encode("utf-16")[:-1], "not valid UTF-16"),
], ids=range(6))
def test_other_input_is_refused(sample, content, complaint):
    done = ctl("keys", sample(content))
    assert (done.returncode, done.stdout) == (2, "")
    assert complaint in done.stderr


def test_bad_arguments_are_refused(sample, tmp_path):
    for arguments in ([tmp_path], [tmp_path / "absent"], [sample(TEXT), "--names", "a,a"],
                      [sample(TEXT), "--add", "n0"], [sample(TEXT), "--shards", "0"]):
        assert ctl("keys", *arguments).returncode == 2, arguments


def test_doubtful_lines_are_reported_and_stay_text(sample):
    path = sample(b'a\n a \nb,1\n"c"\n\xe9\n' + b"\x1b[2J\n" * 3)
    report = ctl_json("keys", path)
    assert report["keys"] == 5
    assert [text[:6] for text in report["warnings"]] == [f"line {n}" for n in (2, 3, 4, 5)]
    assert ctl_json("keys", path, "--exact")["keys"] == 6
    shown = ctl("keys", path)
    assert "\\x1b" in shown.stdout and "\x1b" not in shown.stdout
    assert shown.stderr.count("warning") == 4


@pytest.mark.full
@pytest.mark.parametrize("strategy", ["ring", "rendezvous"])
def test_a_real_cluster_agrees(sample, cluster, strategy):
    def owners():
        cluster.wait()
        wait_until(lambda: not cluster.admin("plan")["moves"] + cluster.admin("moves")["open"],
                   "rebalancing ends")
        return cluster.owners("kv")

    keys = KEYS[-14:]
    report = placement(ctl_json("keys", sample("\n".join(keys)), "--type", "kv", "--names", "a,b",
                                "--add", "c"), strategy)
    for name in "ab":
        cluster.add(name, "--builtin-placement", strategy)
    before = owners()
    shard = {key: cluster.where("kv", key)["shard"] for key in set(keys)}
    traffic = collections.Counter(before[shard[key]] for key in keys)
    assert [(node["shards"], node["traffic"]) for node in report["nodes"]] == [
        (before.count(name), traffic[name]) for name in "ab"]
    cluster.add("c", "--builtin-placement", strategy)
    moved = {number for number, owner in enumerate(owners()) if owner != before[number]}
    assert report["moved"]["shards"] == len(moved)
    assert report["moved"]["traffic"] == sum(shard[key] in moved for key in keys)


def export(separator):
    rows = [("time", "Show ID", "note"), *((str(n), f'"{key}"', '"a,;""b""\nc"')
                                           for n, key in enumerate(KEYS))]
    return "".join(separator.join(row) + "\r\n" for row in rows)


@pytest.mark.parametrize("content", [
    export(","), export(", "), export("\t").encode("utf-16"), "show_id\n" + TEXT,
    "sep=;\nSales;;\n\n" + export(";") + ";;\ntime;Show ID;note\n"], ids=range(5))
def test_a_column_of_an_export_gives_the_same(sample, content):
    assert ctl_json("keys", sample(content), "--column=show_id") == ctl_json("keys", sample(TEXT))


@pytest.mark.parametrize("content, column, complaint", [
    ("n,show,seat\n1,rock,a\n2,rock,b\n", "", "several columns"), ("id\n" + TEXT, "", "header"),
    ("show\n" + "s1\n" * 10, "", "header"), ("a,b\n1,2\n", "c", "which is: a,b"),
    ("a,b\n1,5,2\n", "b", "line 2 has 3 cells"), ("a,b\n1\n", "b", "line 2 has 1 cells"),
    ('a,b\n1,"2\n3,4\n', "a", "line 2 opens"), ('a,b\n1,"2\n3,"4\n', "a", "closing quote"),
    ("a,A\n1,2\n", "a", "rename"), ("a,b,c\n1,x,2\n3,y,4\n", "2", "which is: a,b,c")],
    ids=range(10))
def test_a_doubtful_table_is_refused(sample, content, column, complaint):
    done = ctl("keys", sample(content, "keys.csv"), *(["--column", column] if column else []))
    assert (done.returncode, done.stdout) == (2, "") and complaint in done.stderr
    assert ctl_json("keys", sample(content), "--exact")["traffic"] == content.count("\n")


@pytest.mark.parametrize("content, name", [
    ("guest\nuser-0\nuser-1\n", "keys.txt"), ("guest\n" + "\n".join(KEYS[:40]) + "\n", "keys"),
    ("api_key\ntheme\n", "keys.txt"), ("3,4\n5,6\n", "keys.txt"), ("3,4\n5,6\n", "keys.csv"),
    ("Doe, Jane\nRoe, Rick\n", "keys.txt"), ("eu;guest\neu;user-1\n", "keys.txt"),
    ("ann\nbob\n", "keys.csv")], ids=range(8))
def test_a_list_that_resembles_a_table_is_read_with_a_warning(sample, content, name):
    report = ctl_json("keys", sample(content, name))
    assert report["keys"] == content.count("\n") and "--column" in report["warnings"][0]


@pytest.mark.parametrize("content, name", [
    ("n,show\n1,rock\n2,jazz\n", "keys.txt"), ("user_id\tcity\nann\tRome\n", "keys.txt"),
    ("who|city\nann|Rome\n", "KEYS.CSV"), ("Sales\n\nwho;q1\nann;3\nbob;4\n", "keys.csv"),
    ('who,note\nann,"a\nb\nc\nd"\n', "keys.csv")], ids=range(5))
def test_a_table_with_a_header_is_not_read_as_a_list(sample, content, name):
    done = ctl("keys", sample(content, name))
    assert (done.returncode, done.stdout) == (2, "") and "--column" in done.stderr


def test_a_row_of_totals_is_reported(sample):
    (warning,) = ctl_json("keys", sample("id,n\na,1\nb,2\nTotal,3\n"), "--column=id")["warnings"]
    assert warning.startswith("line 4") and "total" in warning
