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
USING = re.compile(rb"^\s*using [\w:]+;", re.MULTILINE)
PROGRAM = "clang-tidy-22"
EXTRA = ["-std=c++23"]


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


@functools.cache
def included_by(path):
    found = (resolve(header.decode(), path.parent) for header in INCLUDE.findall(read(path)))
    return [target for target in found if target]


@functools.cache
def with_headers(path):
    """Gives the file and all project headers behind it, in a fixed order."""
    found, todo = set(), [path]
    while todo:
        current = todo.pop()
        if current in found:
            continue
        found.add(current)
        todo += included_by(current)
    return tuple(sorted(found))


@functools.cache
def tool_key():
    version = subprocess.run([PROGRAM, "--version"], capture_output=True, check=True).stdout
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
    """Gives {file: (translation unit, flags)} of the sources under this check."""
    commands = {}
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        unit = ROOT / entry["file"]
        names = INCLUDE.findall(read(unit)) if unit.parent.name == "Unity" else [bytes(unit)]
        for path in ((ROOT / name.decode()).resolve() for name in names):
            if path.suffix == ".cpp" and path.exists() and not scope.predates_checks(path):
                commands[path] = unit, flags_of(entry["command"])
    return commands


def covering(changed, sources):
    """Gives the changed sources, and for each changed header one source that includes it."""
    chosen = changed & set(sources)
    for header in sorted(path for path in changed if path.suffix in (".hpp", ".h", ".def")):
        users = [source for source in sorted(sources) if header in with_headers(source)]
        if users and chosen.isdisjoint(users):
            chosen.add(min(users, key=lambda user: (user.stem != header.stem, len(read(user)))))
    return chosen


def lint(paths, flags):
    files = {file for path in paths for file in with_headers(path)}
    headers = "|".join(re.escape(str(file)) for file in files
                       if file in paths or not scope.predates_checks(file))
    others = [word for path in paths[:-1] for word in ("-include", str(path))]
    unity = ["--checks=-bugprone-suspicious-include"] if others else []
    run = subprocess.run([PROGRAM, "--quiet", f"--header-filter=^({headers})$", str(paths[-1]),
                          *unity, "--", *flags, *EXTRA, *others],
                         cwd=ROOT, capture_output=True, text=True, check=False)
    if run.returncode and not run.stdout.strip():
        return f"{paths[-1]}: error: clang-tidy failed:\n{run.stderr}"
    return run.stdout


def jobs_of(commands):
    """Sources that are compiled together are checked together: most of the time goes to headers."""
    jobs = {}
    for path, (unit, flags) in commands.items():
        if not (CACHE / key_of(path, flags)).exists():
            # misc-unused-using-decls looks at the main file only.
            alone = USING.search(read(path))
            jobs.setdefault(path if alone else unit, ([], flags))[0].append(path)
    return list(jobs.values())


def run_on(job):
    paths, flags = job
    print("checking", *map(name_of, paths), flush=True)
    output = lint(paths, flags)
    if output.strip():
        return output
    CACHE.mkdir(parents=True, exist_ok=True)
    for path in paths:
        (CACHE / key_of(path, flags)).touch()
    return ""


def findings(output):
    """Splits the output into findings, each with its notes, without the machine's folder."""
    parts = re.split(r"(?m)^(?=\S+:\d+:\d+: (?:warning|error): )", output)
    return [part.strip().replace(f"{ROOT}/", "") for part in parts if part.strip()]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--all", action="store_true", help="check unchanged files, too")
    options = parser.parse_args()
    if not (BUILD / "compile_commands.json").exists():
        print(f"no compile_commands.json in {BUILD}: configure first (cmake --preset release)")
        sys.exit(1)
    commands = compile_commands()
    changed = None if options.all else scope.changed_files()
    if changed is not None and ROOT / ".clang-tidy" not in changed:
        chosen = covering(changed, commands)
        commands = {path: command for path, command in commands.items() if path in chosen}
    print(f"clang-tidy: {len(commands)} files", flush=True)
    with ThreadPoolExecutor(max_workers=2) as pool:
        outputs = list(pool.map(run_on, jobs_of(commands)))
    # A finding in a header comes back from every file that includes it.
    problems = dict.fromkeys(finding for output in outputs for finding in findings(output))
    finish(list(problems), "Checks and naming rules: .clang-tidy. A false alarm is silenced where "
           "it stands, by // NOLINT(check-name) and the reason.")


if __name__ == "__main__":
    main()
