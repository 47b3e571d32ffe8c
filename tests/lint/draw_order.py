#!/usr/bin/env python3
"""draw_order.py FILE...: reports C expressions that draw two random numbers in no defined order.

C does not order the evaluation of arguments, operands and initializers, so a seed would run
differently with another compiler or processor.  A function or macro draws if it reaches prng_u64
through calls by name; calls through pointers are not followed.
"""
import re
import sys
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

TOKEN = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'"""
                   r"|^\#(?:\\\n|[^\n])*|(\w+|&&|\|\||->|[^\s\\])", re.S | re.M)
CLOSERS = {"(": ")", "[": "]", "{": "}"}
CONTROL = {"if", "for", "while", "switch"}
SEQUENCE_POINTS = {";", ",", "&&", "||", "?", ":"}


class Node(NamedTuple):
    text: str  # a token; for a group in brackets, the opening bracket
    at: int
    children: list


def parse(text, macros, offset=0):
    """Returns the tokens as a tree of brackets, and adds the definitions of macros to `macros`."""
    stack = [Node("", 0, [])]
    for match in TOKEN.finditer(text):
        token = match[1]
        if not token:
            if macro := re.match(r"#define (\w+)(\(.*?\))?", match[0], re.S):
                macros[macro[1]] = parse(match[0][macro.end():], {}, match.start() + macro.end())
        elif token == CLOSERS.get(stack[-1].text):
            stack.pop()
        else:
            stack[-1].children.append(node := Node(token, offset + match.start(), []))
            if token in CLOSERS:
                stack.append(node)
    return stack[0].children


def parse_definitions(text):
    """Returns the body of each function and macro by name."""
    bodies = {}
    nodes = parse(text, bodies)
    for name, parameters, body in zip(nodes, nodes[1:], nodes[2:]):
        if parameters.text == "(" and body.text == "{":
            is_macro = name.text.isupper()  # as in TEST(name) { ... }
            bodies[f"{name.text}@{name.at}" if is_macro else name.text] = body.children
    return bodies


def list_calls(nodes):
    for i, node in enumerate(nodes):
        if node.text == "(" and i > 0 and (i < 2 or nodes[i - 2].text not in (".", "->")):
            yield nodes[i - 1].text
        if node.children:
            yield from list_calls(node.children)


def find_drawing_functions(texts, files):
    """Returns, for each file, the names that draw when called there."""
    homes = defaultdict(list)
    for path, bodies in files.items():
        private = re.findall(r"^(?:static [^(=;]*?|#define )(\w+)\(", texts[path], re.M)
        for name in bodies.keys() - (private if path.endswith(".c") else []):
            homes[name].append(path)
    callers = defaultdict(list)
    for path, bodies in files.items():
        for name, body in bodies.items():
            for callee in set(list_calls(body)):
                for home in [path] if callee in bodies else homes.get(callee, [None]):
                    callers[callee if callee == "prng_u64" else (home, callee)].append((path, name))
    drawing = defaultdict(set)
    queue = ["prng_u64"]
    while queue:
        callee = queue.pop()
        for path, name in callers.pop(callee, []):
            drawing[path].add(callee if callee == "prng_u64" else callee[1])
            queue.append((path, name))
    return drawing


def find_unordered(nodes, drawing, found, is_list=False):
    """Returns whether the nodes draw, and adds to `found` where two draws have no order.

    is_list: commas separate arguments or initializers, and so are no sequence points."""
    n_parts = 0  # earlier elements of the list that draw
    in_part = in_operand = False
    for i, node in enumerate(nodes):
        before = nodes[i - 1].text if i > 0 else ""
        earlier = nodes[i - 2].text if i > 1 else ""
        if node.text in SEQUENCE_POINTS:
            in_operand = False
            if node.text == "," and is_list:
                n_parts, in_part = n_parts + in_part, False
        if node.text not in CLOSERS:
            continue
        is_call = node.text == "(" and before.isidentifier() and before not in CONTROL
        is_initializer = node.text == "{" and (
            is_list or before == "=" or before == "(" and (earlier == "return" or not earlier.isidentifier()))
        draws = find_unordered(node.children, drawing, found, is_call or is_initializer)
        draws |= is_call and before in drawing and earlier not in (".", "->")
        if draws and (in_operand or n_parts):
            found.append(node.at)
        in_part |= draws
        ends_statement = before in CONTROL or node.text == "{" and not is_initializer
        in_operand = (in_operand or draws) and not ends_statement
    return in_part or n_parts > 0


def main(paths):
    texts = {path: Path(path).read_text() for path in paths}
    files = {path: parse_definitions(text) for path, text in texts.items()}
    for path, drawing in sorted(find_drawing_functions(texts, files).items()):
        for name, body in files[path].items():
            found = []
            find_unordered(body, drawing, found)
            for line in sorted({texts[path].count("\n", 0, at) + 1 for at in found}):
                print(f"draw-order {path} {name.split('@')[0]}: line {line}: two random draws in "
                      "no defined order; draw into variables first")


if __name__ == "__main__":
    main(sys.argv[1:])
