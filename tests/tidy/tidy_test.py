"""Tests of the checks themselves: a check that finds nothing looks just like a clean project."""

import check_error_texts
import check_errors
import check_layers
import check_peers
import check_probes
import pytest
from common import ROOT, blank_out
from cpp_functions import functions


def lengths(text):
    return {function.name: function.lines for function in functions(text)}


def test_function_forms():
    text = """
namespace shardbus::wire {
template <class T, typename U = std::vector<T>>
void plain(T value) {
  if (value) { act(); }
}
class Thing : public Base {
 public:
  Thing(int a, int b) : a_{a}, b_(b), c_{1, 2} {
    act();
  }
  explicit operator bool() const noexcept { return true; }
  friend bool operator==(const Thing&, const Thing&) = default;
 private:
  std::array<int, 2> c_ = {1, 2};
};
constexpr int kTable[] = {1, 2};
auto trailing(int a)
    -> std::vector<int> {
  return {a};
}
enum class Kind : int { one, two };
TEST(Suite, Case) {
  auto f = [] { return "{"; };
}
}  // namespace shardbus::wire
"""
    assert lengths(text) == {"plain": 4, "Thing": 3, "operator bool": 1, "trailing": 4, "TEST": 3}


@pytest.mark.parametrize("code, reads", [
    ('left.text().starts_with("shards")', True), ("reply.text == kDied", True),
    ("front != link.error().text()", True), ("why.starts_with(kGone)", True),
    ('std::string(e.what()).find("full")', True), ('strstr(PQerrorMessage(db), "FATAL")', True),
    ('auto said = left.message(); return said.ends_with("x");', True),
    ("left.text().empty()", False), ("reply.cause() == kCauseNoWorker", False),
    ("method == letter.message().method", False), ("// reply.text == kDied", False)])
def test_decisions_by_the_text_of_an_error(code, reads):
    assert bool(check_error_texts.readers(code)) == reads


def test_literals_hide_braces():
    text = 'int f() {\n  auto a = R"x({{{)x"; char b = \'{\'; int c = 1\'000;  // {\n}\n'
    assert lengths(text) == {"f": 3}


def test_blank_out_keeps_lines():
    text = "a /* x\n y */ b // c\nd"
    assert blank_out(text).split("\n") == ["a     ", "      b     ", "d"]


@pytest.mark.parametrize("owner, header, quoted, fine", [
    ("wire", "base/hash.hpp", True, True),
    ("base", "wire/codec.hpp", True, False),
    ("base", "shardbus/status.hpp", True, True),
    ("core/region", "core/region/region.hpp", True, True),
    ("core/region", "core/shard/shard.hpp", True, False),
    ("core/region", "wire/codec.hpp", True, False),
    ("runtime/routing", "core/region/region.hpp", True, True),
    ("runtime/entity", "runtime/routing/router.hpp", True, False),
    ("client", "core/delivery/credit.hpp", True, True),
    ("client", "core/region/region.hpp", True, False),
    ("transport", "zmq.hpp", False, True),
    ("runtime/node", "zmq.hpp", False, False),
    ("bin", "os/process.hpp", True, True),
    ("bin", "base/hash.hpp", True, False),
    ("core/region", "os/clock.hpp", True, False),
    ("base", "vector", False, True),
    ("base", "lost.hpp", True, False),
])
def test_layers(owner, header, quoted, fine):
    path = ROOT / "lib" / owner / "x.cpp"
    problem = check_layers.check_include(check_layers.read_table(), owner, path, header, quoted)
    assert (problem is None) == fine, problem


@pytest.mark.parametrize("line", [
    "std::mutex m;", "auto t = std::chrono::steady_clock::now();",
    "std::unordered_map<int, int> m;",
    "std::random_device d;", 'getenv("X");', "std::ifstream in;", "std::thread t;"])
def test_impure_cores(line):
    forbidden = check_layers.read_table()["core_forbidden"]
    assert list(check_layers.check_purity(forbidden, ROOT / "lib/core/x/x.cpp", line))


def test_pure_cores():
    forbidden = check_layers.read_table()["core_forbidden"]
    text = "std::map<int, Lock> locks; opened(file); region.reopen (x); shard_clock(now);"
    assert not list(check_layers.check_purity(forbidden, ROOT / "lib/core/x/x.cpp", text))


def layer_problems(name, text, root, monkeypatch):
    table = check_layers.read_table()
    (root / name).parent.mkdir(parents=True, exist_ok=True)
    (root / name).write_text(text)
    with monkeypatch.context() as patch:
        patch.setattr("check_layers.ROOT", root)
        patch.setattr("common.ROOT", root)
        return list(check_layers.check_file(table, root / name))


@pytest.mark.parametrize("line", [
    "#include <sys/epoll.h>", "#include <linux/tcp.h>", "#include <immintrin.h>",
    "::eventfd(0, 0);", 'std::ifstream in("/proc/self/statm");', 'read("/sys/fs/cgroup/cpu.max");',
    "pthread_setname_np(self, name);", "clock_gettime(CLOCK_BOOTTIME, &now);", "malloc_trim(0);",
    "sched_getcpu();", "getsockopt(s, IPPROTO_TCP, TCP_INFO, &i, &n);", 'asm volatile("pause");'])
def test_only_the_os_module_uses_linux_interfaces(line, tmp_path, monkeypatch):
    assert not layer_problems("lib/os/x.cpp", line, tmp_path, monkeypatch)
    for name in ("lib/transport/x.cpp", "bin/daemon/x.cpp", "include/shardbus/x.hpp"):
        assert "is not portable" in layer_problems(name, line, tmp_path, monkeypatch)[0]


def test_posix_comments_and_messages_are_portable(tmp_path, monkeypatch):
    text = '#include <sys/socket.h>\nposix_fallocate(f, 0, 1); fail("eventfd");  // epoll_wait\n'
    assert not layer_problems("lib/transport/x.cpp", text, tmp_path, monkeypatch)


def test_a_repeated_error_is_noticed():
    table = list(check_errors.rows())
    assert table and not list(check_errors.check_registry(table))
    assert list(check_errors.check_registry(table + table[:1]))


@pytest.mark.parametrize("cells, problem", [
    (["x", "supported", "`integration/peers_test.py::test_a_shard_moves_there_and_back`"], None),
    (["x", "supported", "`sim/sim_test.cpp::Seeds.Hold`, `mark ack_repeated`"], None),
    (["x", "supported", "`golden/control/pause.txt`"], None),
    (["x", "no-store", ""], None),
    (["x", "differs", "it is done by `min_members`"], None),
    (["x", "differs", ""], "no reason"),
    (["x", "supported", "the tests of `min_members`"], "names no test"),
    (["", "no-lifecycle", ""], "says no behaviour"),
    (["x", "someday", ""], "is no kind"),
    (["x", "no-idea", ""], "is no kind"),
    (["x", "no-store"], "3 cells"),
    (["x", "no-store", "`golden/control/lost.txt`"], "no such file"),
    (["x", "supported", "`integration/peers_test.py`"], "no such test"),
    (["x", "supported", "`integration/peers_test.py::test_a_shard`"], "no such test"),
    (["x", "supported", "`sim/sim_test.cpp::Seeds.Hol`"], "no such test"),
    (["x", "supported", "`golden/control/pause.txt::Seeds.Hold`"], "no such test"),
    (["x", "supported", "`mark lost`"], "is no mark")])
def test_rows_of_peers(cells, problem):
    found = list(check_peers.check_row("P1", cells))
    assert len(found) == (problem is not None), found
    assert problem is None or problem in found[0]


def test_numbers_of_peers():
    rows = "".join(f"| {number} | x | no-store | |\n" for number in check_peers.wanted())
    assert not list(check_peers.check(rows))
    assert list(check_peers.check(rows + "| P1 | x | no-store | |\n")) == [
        "P1: has 2 rows instead of 1"]
    assert list(check_peers.check(rows + "| P70 | x | no-store | |\n")) == [
        "P70: is no number of the table"]
    assert list(check_peers.check(rows.replace("| MV46 |", "| MV |"))) == [
        "MV46: has 0 rows instead of 1"]


def test_a_cycle_in_the_layer_table_is_reported():
    assert not list(check_layers.check_order({"a": "", "b": "a"}))
    assert list(check_layers.check_order({"a": "b", "b": "a"}))


def test_a_comment_claims_no_probe():
    probes = "".join(f'SHARDBUS_MARK({name}, "when")\n' for name in ("a", "b", "c", "d"))
    transcript = "> probe a\n# > probe c\n"
    source = "EXPECT_TRUE(marks.has(Mark::b));  // Mark::d\n"
    assert check_probes.unclaimed(probes, [transcript], [source]) == ["c", "d"]
