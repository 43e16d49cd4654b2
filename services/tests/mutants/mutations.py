"""Which faults a file can have: small changes of its syntax tree, inside functions.

A comparison's other side or its boundary, a condition negated or half forgotten, a statement left
out, another operator, `min` for `max`, a number one off, nothing returned. Not changed: texts,
what is raised with an error, defaults of arguments, numbers at a module's head (they are chosen),
and names assigned (without them nothing runs at all).
"""

import ast
import copy
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

COMPARISONS: dict[type[ast.cmpop], tuple[type[ast.cmpop], ...]] = {
    ast.Lt: (ast.LtE, ast.GtE),
    ast.LtE: (ast.Lt, ast.Gt),
    ast.Gt: (ast.GtE, ast.LtE),
    ast.GtE: (ast.Gt, ast.Lt),
    ast.Eq: (ast.NotEq,),
    ast.NotEq: (ast.Eq,),
    ast.Is: (ast.IsNot,),
    ast.IsNot: (ast.Is,),
    ast.In: (ast.NotIn,),
    ast.NotIn: (ast.In,),
}
OPERATORS: dict[type[ast.operator], type[ast.operator]] = {
    ast.Add: ast.Sub,
    ast.Sub: ast.Add,
    ast.Mult: ast.Div,
    ast.Div: ast.Mult,
    ast.FloorDiv: ast.Mult,
    ast.Mod: ast.Mult,
    ast.BitOr: ast.BitAnd,
    ast.BitAnd: ast.BitOr,
    ast.LShift: ast.RShift,
}
OTHER_CALL = {"min": "max", "max": "min", "any": "all", "all": "any"}
LEFT_OUT = (ast.Expr, ast.AugAssign, ast.Delete, ast.Break, ast.Continue, ast.Raise)
UNTOUCHED = (ast.JoinedStr, ast.arguments, ast.Raise)
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)


@dataclass(frozen=True, slots=True)
class Mutant:
    """One fault: in `parent.field` (or at `place` in that list) stands `node` instead."""

    file: str  # below services/emporium
    function: str  # the outermost one that holds it, by its qualified name
    line: int  # the statement's first, and its last without a body
    last_line: int
    before: str
    after: str
    number: int  # of those in this function that look the same
    parent: ast.AST
    field: str
    place: int | None
    node: ast.AST

    @property
    def key(self) -> str:
        """Stable while the function is as it is, wherever in its file."""
        again = f" #{self.number}" if self.number else ""
        return f"{self.file} {self.function}: {self.before} => {self.after}{again}"

    def plant(self) -> None:
        """Change the tree."""
        _put(self.parent, self.field, self.place, self.node)


def mutants_of(path: Path, file: str) -> tuple[ast.Module, list[Mutant]]:
    """A file's tree, and all its faults in the order of the text."""
    tree = ast.parse(path.read_text(encoding="utf-8"))
    found: list[Mutant] = []
    seen: Counter[tuple[str, str, str]] = Counter()
    for name, function in _functions(tree, ""):
        for statement, parent, field, place, node in _faults(function):
            if function.name == "__init__" and isinstance(node, ast.Pass):
                continue  # without its first value an attribute is an error, or needed none
            before = _shown(statement)
            old = _get(parent, field, place)
            _put(parent, field, place, node)
            gone = statement is old
            after = (
                "(left out)"
                if gone and isinstance(node, ast.Pass)
                else _shown(node if gone else statement)
            )
            _put(parent, field, place, old)
            look = (name, before, after)
            lines = _lines(statement)
            found.append(
                Mutant(file, name, *lines, before, after, seen[look], parent, field, place, node)
            )
            seen[look] += 1
    return tree, found


def _functions(parent: ast.AST, prefix: str) -> Iterator[tuple[str, Any]]:
    for node in ast.iter_child_nodes(parent):
        if isinstance(node, FUNCTIONS):
            yield prefix + node.name, node
        elif isinstance(node, ast.ClassDef):
            yield from _functions(node, f"{prefix}{node.name}.")


Fault = tuple[Any, ast.AST, str, int | None, ast.AST]


def _faults(function: ast.AST) -> Iterator[Fault]:
    """Every fault below a function, with the statement that shows it."""

    def walk(parent: ast.AST, statement: ast.AST | None) -> Iterator[Fault]:
        for field, place, node in _children(parent):
            if field in ("decorator_list", "returns", "annotation"):
                continue
            here = node if isinstance(node, ast.stmt | ast.match_case) else statement
            if here is not None:
                for other in _others(node, field):
                    ast.copy_location(other, node)
                    yield here, parent, field, place, ast.fix_missing_locations(other)
            if not isinstance(node, UNTOUCHED) and not _is_negative(node):
                yield from walk(node, here)

    yield from walk(function, None)


def _is_negative(node: ast.AST) -> bool:
    return (
        isinstance(node, ast.UnaryOp)
        and isinstance(node.op, ast.USub)
        and isinstance(node.operand, ast.Constant)
    )


def _children(parent: ast.AST) -> Iterator[tuple[str, int | None, ast.AST]]:
    for field, value in ast.iter_fields(parent):
        if isinstance(value, list):
            for place, node in enumerate(value):
                if isinstance(node, ast.AST):
                    yield field, place, node
        elif isinstance(value, ast.AST):
            yield field, None, value


def _others(node: ast.AST, field: str) -> Iterator[ast.AST]:
    """What could stand there instead."""
    match node:
        case ast.Compare(ops=ops):
            for place, operator in enumerate(ops):
                for other in COMPARISONS[type(operator)]:
                    compared = copy.deepcopy(node)
                    compared.ops[place] = other()
                    yield compared
        case ast.BoolOp(op=operator, values=values):
            swapped = copy.deepcopy(node)
            swapped.op = ast.Or() if isinstance(operator, ast.And) else ast.And()
            yield swapped
            for place in range(len(values)):  # a half of the condition is forgotten
                left = values[:place] + values[place + 1 :]
                yield copy.deepcopy(left[0] if len(left) == 1 else ast.BoolOp(operator, left))
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            yield copy.deepcopy(operand)
        case _ if _is_negative(node):
            yield ast.Constant(0)  # -1 stands for "none", and so would -2
        case ast.BinOp(op=operator) if type(operator) in OPERATORS:
            yield ast.BinOp(node.left, OPERATORS[type(operator)](), node.right)
        case ast.AugAssign(op=operator) if type(operator) in OPERATORS:
            yield ast.AugAssign(node.target, OPERATORS[type(operator)](), node.value)
            yield ast.Pass()
        case ast.Call(func=ast.Name(id=name)) if name in OTHER_CALL:
            yield ast.Call(ast.Name(OTHER_CALL[name], ast.Load()), node.args, node.keywords)
        case ast.Constant(value=bool() as value):
            yield ast.Constant(not value)
        case ast.Constant(value=int() | float() as number):
            yield ast.Constant(number + 1)
            if number > 0:
                yield ast.Constant(number - 1)
        case ast.Return(value=value):
            yield from _other_returns(value)
        case ast.Expr(value=ast.Constant()):
            pass  # a docstring
        case ast.Assign(targets=[ast.Attribute() | ast.Subscript() | ast.Tuple()]):
            yield ast.Pass()
        case ast.AnnAssign(target=ast.Attribute(), value=ast.AST()):
            yield ast.Pass()
        case _ if isinstance(node, LEFT_OUT):
            yield ast.Pass()
    plain = not isinstance(node, ast.Compare | ast.UnaryOp | ast.Constant)
    if field == "test" and plain and isinstance(node, ast.expr):
        yield ast.UnaryOp(ast.Not(), node)


def _other_returns(value: ast.expr | None) -> Iterator[ast.stmt]:
    if value is None:
        yield ast.Pass()
    elif isinstance(value, ast.BoolOp | ast.Call | ast.Name | ast.Attribute):
        boolean = isinstance(value, ast.BoolOp)
        yield ast.Return(ast.UnaryOp(ast.Not(), value) if boolean else ast.Constant(None))


def _lines(statement: Any) -> tuple[int, int]:
    """The first and the last line of a statement, or of its head."""
    first = getattr(statement, "lineno", 0) or statement.pattern.lineno  # of a `case`
    if body := getattr(statement, "body", None):
        return first, max(first, body[0].lineno - 1)
    return first, statement.end_lineno


def _get(parent: ast.AST, field: str, place: int | None) -> ast.AST:
    value = getattr(parent, field)
    found: ast.AST = value if place is None else value[place]
    return found


def _put(parent: ast.AST, field: str, place: int | None, node: ast.AST) -> None:
    if place is None:
        setattr(parent, field, node)
    else:
        getattr(parent, field)[place] = node


def _shown(node: ast.AST) -> str:
    """A statement in one line; of one with a body, its head."""
    lines = ast.unparse(node).splitlines()
    if not getattr(node, "body", None):
        return " ".join(line.strip() for line in lines)
    return next(line for line in lines if not line.startswith("@"))
