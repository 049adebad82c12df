"""Runs clang-tidy on changed and new C++. A result is kept until one of its inputs changes.

The key of a result is a hash of the file, of every project header that it includes directly or
not, of its compile command, of .clang-tidy and of clang-tidy itself; see scope.CACHE.
"""

import argparse
import functools
import hashlib
import json
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import scope
from common import BUILD, ROOT, finish, name_of

CACHE = scope.CACHE / "clang-tidy"
INCLUDE = re.compile(rb'^\s*#\s*include\s*[<"]([^>"]+)[>"]', re.MULTILINE)
EXTRA = ["-std=c++20"]


@functools.cache
def read(path):
    return path.read_bytes()


@functools.cache
def resolve(header, folder):
    """Finds an include inside the project; None for what comes from outside."""
    for base in (folder, ROOT / "include", ROOT / "lib", ROOT / "bin", ROOT / "tests"):
        if (base / header).is_file():
            return (base / header).resolve()
    return None


def with_headers(path):
    """Gives the file and all project headers behind it, in a fixed order."""
    found, todo = set(), [path]
    while todo:
        current = todo.pop()
        if current in found:
            continue
        found.add(current)
        for header in INCLUDE.findall(read(current)):
            target = resolve(header.decode(), current.parent)
            if target:
                todo.append(target)
    return sorted(found)


@functools.cache
def tool_key():
    version = subprocess.run(["clang-tidy", "--version"], capture_output=True, check=True).stdout
    return version + read(ROOT / ".clang-tidy") + repr(EXTRA).encode()


def key_of(path, flags):
    command = " ".join(flags).replace(str(ROOT), "")
    digest = hashlib.sha256(tool_key() + command.encode())
    for file in with_headers(path):
        digest.update(name_of(file).encode() + b"\0" + read(file))
    return digest.hexdigest()


def flags_of(command):
    """Keeps macros and include paths: the rest was written for GCC and its precompiled headers."""
    words = shlex.split(command)
    return [word for before, word in zip(words, words[1:])
            if word.startswith(("-D", "-I", "-isystem")) or before == "-isystem"]


def compile_commands():
    """Gives {file: flags} of the sources under this check. Those of a unity file count singly."""
    commands = {}
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        unit = ROOT / entry["file"]
        names = INCLUDE.findall(read(unit)) if unit.parent.name == "Unity" else [bytes(unit)]
        for path in ((ROOT / name.decode()).resolve() for name in names):
            if path.suffix == ".cpp" and path.exists() and not scope.predates_checks(path):
                commands[path] = flags_of(entry["command"])
    return commands


def covering(changed, sources):
    """Gives the changed sources, and for each changed header one source that includes it."""
    chosen = changed & set(sources)
    for header in sorted(path for path in changed if path.suffix in (".hpp", ".h", ".def")):
        users = [source for source in sorted(sources) if header in with_headers(source)]
        if users and chosen.isdisjoint(users):
            chosen.add(min(users, key=lambda user: (user.stem != header.stem, len(read(user)))))
    return chosen


def lint(path, flags):
    headers = "|".join(re.escape(str(file)) for file in with_headers(path)
                       if file == path or not scope.predates_checks(file))
    run = subprocess.run(["clang-tidy", "--quiet", f"--header-filter=^({headers})$", str(path),
                          "--", *flags, *EXTRA],
                         cwd=ROOT, capture_output=True, text=True, check=False)
    if run.returncode and not run.stdout.strip():
        return f"{path}: error: clang-tidy failed:\n{run.stderr}"
    return run.stdout


def run_on(job):
    path, flags = job
    stored = CACHE / key_of(path, flags)
    if stored.exists():
        return ""
    print(f"checking {name_of(path)}", flush=True)
    output = lint(path, flags)
    if output.strip():
        return output
    CACHE.mkdir(parents=True, exist_ok=True)
    stored.touch()
    return ""


def findings(output):
    """Splits the output into findings, each with its notes, without the machine's folder."""
    parts = re.split(r"(?m)^(?=\S+:\d+:\d+: (?:warning|error): )", output)
    return [part.strip().replace(f"{ROOT}/", "") for part in parts if part.strip()]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--all", action="store_true", help="check unchanged files, too")
    parser.add_argument("--record", action="store_true",
                        help="if nothing is found, write HEAD to linted_commit.txt")
    options = parser.parse_args()
    if not (BUILD / "compile_commands.json").exists():
        print(f"no compile_commands.json in {BUILD}: configure first (cmake --preset release)")
        sys.exit(1)
    commands = compile_commands()
    changed = None if options.all else scope.changed_files()
    if changed is not None and ROOT / ".clang-tidy" not in changed:
        commands = {path: commands[path] for path in covering(changed, commands)}
    print(f"clang-tidy: {len(commands)} files", flush=True)
    with ThreadPoolExecutor(max_workers=2) as pool:
        outputs = list(pool.map(run_on, sorted(commands.items())))
    # A finding in a header comes back from every file that includes it.
    problems = dict.fromkeys(finding for output in outputs for finding in findings(output))
    if options.record and not problems:
        scope.record_linted_commit()
    finish(list(problems), "Checks and naming rules: .clang-tidy. A false alarm is silenced where "
           "it stands, by // NOLINT(check-name) and the reason.")


if __name__ == "__main__":
    main()
