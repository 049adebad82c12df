"""Compiles each public header alone: C++ headers as C++20, C headers as C11 and as C++20.

Without --all: each header that has changed since the last linted commit or includes one that has.
"""

import argparse
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import scope
from check_clang_tidy import with_headers
from common import ROOT, finish, name_of, project_files

FLAGS = ["-fsyntax-only", "-Wall", "-Wextra", "-Wpedantic", "-Werror", "-DMSGPACK_NO_BOOST",
         "-I", str(ROOT / "include")]


def compile_alone(job):
    language, standard, path = job
    compiler = os.environ.get("CC", "gcc") if language == "c" else os.environ.get("CXX", "g++")
    header = path.relative_to(ROOT / "include").as_posix()
    run = subprocess.run([compiler, *FLAGS, f"-std={standard}", "-x", language, "-"],
                         input=f"#include <{header}>\n", capture_output=True, text=True,
                         check=False)
    if run.returncode == 0:
        return None
    return f"{name_of(path)} does not compile alone as {standard}:\n{run.stderr}"


def headers(changed):
    """Gives the public headers to compile; all of them if `changed` is None."""
    return [path for path in project_files(".hpp", ".h") if name_of(path).startswith("include/")
            and (changed is None or not changed.isdisjoint(with_headers(path)))]


def jobs(paths):
    for path in paths:
        yield "c++", "c++20", path
        if path.suffix == ".h":
            yield "c", "c11", path


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--all", action="store_true", help="compile unchanged headers, too")
    paths = headers(None if parser.parse_args().all else scope.changed_files())
    print(f"headers: {len(paths)} files", flush=True)
    with ThreadPoolExecutor(max_workers=2) as pool:
        problems = [problem for problem in pool.map(compile_alone, jobs(paths)) if problem]
    finish(problems, "A public header includes all that it uses, and nothing of lib.")


if __name__ == "__main__":
    main()
