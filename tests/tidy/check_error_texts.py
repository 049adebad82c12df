"""Finds C++ that searches or compares the text of an error. It goes by names, not by types."""

import re

from common import blank_out, finish, name_of, project_files

FOR_OLDER_PEERS = "lib/wire/error_texts_0_3.hpp"
# What is found but decides nothing, by file.
HARMLESS = {
    "bin/ctl/store/archive_input.cpp": "starts_with(path)",  # prints "stdin" for its copy's path
    "bin/shardbusctl.cpp": "failure.text.find(word",  # hides passwords
    "bin/ctl/dead_letters/selection.cpp": "*filter.text",  # the operator's own search
    "bin/ctl/payload_json.cpp": 'text.find("] ")',  # shortens the parser's message
    "lib/api/control.cpp": "name.ends_with(",  # reads a value, not an error
}

ERROR = r"\b\w*(?:error|status|reply|failure|failed|fault|refusal|reject|probe|event|letter)\w*"
TEXT = (rf"(?:\w(?:\(\))?(?:\.|->)(?:text|message|what)\(\)|{ERROR}(?:\.|->)text\b(?!\()"
        r"|\b(?:PQ\w*[eE]rrorMessage|sqlite3_errmsg|\w*strerror)\([^()]*\))")
NAMED = r"\b(?:why|reason|error|problem|failure)_?"
# A search for one character only splits lines or words.
SEARCH = r"\)?\s*\.(?:r?find|starts_with|ends_with|contains|compare)\((?!')"
READS = re.compile(
    rf"(?:{TEXT}|{NAMED}){SEARCH}|{TEXT}\s*[!=]=(?! ')|[!=]=\s*[\w.>()-]*?{TEXT}(?!\.)"
    rf'|{NAMED}\s*[!=]=\s*"|\b(?:strstr|strn?cmp|regex_search|regex_match)\([^;]*?{TEXT}')
CANDIDATE = re.compile(r"^.*(?:text|essage\(|what|why|reason|err|problem|failure).*", re.M)
COPY = re.compile(rf"\b(\w+)(?: = |\()[\w.>()-]*?{TEXT}\)*;")


def readers(source):
    """Gives the numbers of the lines that read a text, directly or through a local variable."""
    code = blank_out(source, keep_strings=True) + "\n}"
    places = []
    for line in CANDIDATE.finditer(code):
        places += [found.start() for found in READS.finditer(code, *line.span())]
        if copy := COPY.search(code, *line.span()):
            uses = re.compile(rf"\b{copy[1]}(?:{SEARCH}|\s*[!=]=)")
            function_end = code.index("\n}", copy.end())
            places += [use.start() for use in uses.finditer(code, copy.end(), function_end)]
    return sorted({code.count("\n", 0, place) + 1 for place in places})


def problems():
    for path in project_files(".cpp", ".hpp"):
        name = name_of(path)
        if not name.startswith(("lib/", "bin/", "include/")) or name == FOR_OLDER_PEERS:
            continue
        source = path.read_text()
        for number in readers(source):
            line = source.split("\n")[number - 1].strip()
            if name not in HARMLESS or HARMLESS[name] not in line:
                yield f"{name}:{number}: {line}"


if __name__ == "__main__":
    finish(list(problems()), "Decide by the error's code or cause; see lib/wire/CAUSES.md")
