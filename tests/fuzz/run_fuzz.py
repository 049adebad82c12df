"""Replays the corpus of one fuzz target, fuzzes from there, or packs a new corpus (README.md)."""

import argparse
import base64
import json
import os
import pathlib
import shutil
import subprocess
import sys
import zlib

CORPUS = pathlib.Path(__file__).resolve().parent / "corpus"
PACKED_BYTES_MAX = 36_000


def unpack(path):
    for line in path.read_text().splitlines():
        if not line.startswith("#"):
            data = base64.b64decode(line.removeprefix("zlib:"), validate=True)
            yield zlib.decompress(data) if line.startswith("zlib:") else data


def write_seeds(args, folder):
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    for path in [CORPUS / f"{args.target}.txt", *CORPUS.glob(f"{args.target}_failures.txt")]:
        for number, data in enumerate(unpack(path)):
            (folder / f"{path.stem}-{number}").write_bytes(data)
    for path in sorted(args.vectors.glob("*/*.json")) if args.vectors else []:
        for number, vector in enumerate(json.loads(path.read_text())):
            name = f"{path.parent.name}-{path.stem}-{number}"
            (folder / name).write_bytes(bytes.fromhex(vector["hex"]))


def run(command):
    done = subprocess.run(command, stderr=subprocess.PIPE, text=True, errors="replace", check=False)
    print("\n".join(done.stderr.splitlines()[-3 if done.returncode == 0 else -80:]))
    return done.returncode


def fuzz(args, seeds, found):
    seconds = int(os.environ.get("SHARDBUS_FUZZ_SECONDS", "20"))
    if not 1 <= seconds <= 3000:
        sys.exit(f"SHARDBUS_FUZZ_SECONDS is {seconds}; use 1 to 3000")
    words = [f"-dict={path}" for path in CORPUS.glob(f"{args.target}.dict")]
    return run([args.program, f"-max_total_time={seconds}", "-max_len=8192", "-timeout=20",
                "-rss_limit_mb=2048", "-malloc_limit_mb=256", f"-artifact_prefix={args.work}/",
                *words, found, seeds])


def pack(args, seeds, found):
    """Keeps the inputs that reach a new edge, the shortest first, as far as they fit."""
    kept = args.work / "kept"
    shutil.rmtree(kept, ignore_errors=True)
    kept.mkdir()
    # The vectors are replayed anyway; a merge adds only what they do not reach.
    vectors = [shutil.copy(path, kept) for path in seeds.iterdir()
               if not path.name.startswith(args.target)]
    if run([args.program, "-merge=1", "-use_counters=0", kept, found, seeds]) != 0:
        return 1
    for path in vectors:
        os.remove(path)
    inputs = sorted((path.read_bytes() for path in kept.iterdir()), key=lambda x: (len(x), x))
    text = ""
    for data in inputs:
        line = base64.b64encode(data).decode() + "\n"
        if len(text) + len(line) > PACKED_BYTES_MAX:
            break
        text += line
    (CORPUS / f"{args.target}.txt").write_text(text)
    print(f"packed {len(text.splitlines())} of {len(inputs)} inputs")
    return 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["replay", "fuzz", "pack"])
    parser.add_argument("target")
    parser.add_argument("--program", required=True)
    parser.add_argument("--vectors", type=pathlib.Path, help="further seeds: conformance vectors")
    parser.add_argument("--work", type=pathlib.Path, required=True)
    args = parser.parse_args()
    seeds, found = args.work / "seeds", args.work / "corpus"
    write_seeds(args, seeds)
    if args.action == "replay":
        return run([args.program, seeds])
    found.mkdir(exist_ok=True)
    return fuzz(args, seeds, found) if args.action == "fuzz" else pack(args, seeds, found)


if __name__ == "__main__":
    sys.exit(main())
