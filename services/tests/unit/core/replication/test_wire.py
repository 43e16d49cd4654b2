"""Records survive encoding and decoding, and malformed text raises `WireError`."""

import json
import types
import typing
from random import Random
from typing import Any

import pytest

from emporium.core.contracts.messages import (
    cache_requests,
    catalog_requests,
    events,
    failures,
    order_requests,
    shop_requests,
)
from emporium.core.contracts.messages.catalog_requests import (
    Change,
    ChangeItem,
    Sale,
    Take,
    TakeStock,
)
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.contracts.rules.attributes import ItemAttributes, OrderAttributes
from emporium.core.replication import messages
from emporium.core.replication.log.log import chain_hash
from emporium.core.replication.messages import Append, Entry, Envelope, Invalidate, Renew
from emporium.core.replication.wire import Record, WireError, decode, encode, from_plain

MODULES = (
    messages,
    failures,
    catalog_requests,
    order_requests,
    cache_requests,
    events,
    shop_requests,
)
RECORDS = [
    kind
    for module in MODULES
    for kind in vars(module).values()
    if isinstance(kind, type) and issubclass(kind, Record) and kind.__module__ == module.__name__
]
TEXTS = ("", "x", "ä€😀", 'quote " and \\', "line\nbreak", '["Append",1]', "null")


def value_of(annotation: Any, random: Random) -> Any:
    """Some value of this type."""
    origin, arguments = typing.get_origin(annotation), typing.get_args(annotation)
    if annotation is object:
        return random.choice((None, Entry(1, 2, "noop", "", "c")))
    if isinstance(annotation, type) and issubclass(annotation, Record | events.Part):
        return record_of(annotation, random)
    if annotation is ItemAttributes:
        return ItemAttributes(limit_per_customer=random.randrange(3))
    if annotation is OrderAttributes:
        return OrderAttributes(customer=random.choice(("", "Zoë")))
    if origin is typing.Literal:
        return random.choice(arguments)
    if origin in (types.UnionType, typing.Union):
        return value_of(random.choice(arguments), random)
    if origin is tuple and arguments[-1] is Ellipsis:
        return tuple(value_of(arguments[0], random) for _ in range(random.randrange(3)))
    if origin is tuple:
        return tuple(value_of(argument, random) for argument in arguments)
    return {
        int: random.randrange(-5, 1 << 53),
        float: random.random() * 1e6,
        str: random.choice(TEXTS),
        bool: random.random() < 0.5,
        bytes: random.choice(TEXTS).encode(),
        type(None): None,
    }[annotation]


def record_of(kind: type[Record], random: Random) -> Any:
    """A record with some value in every field."""
    hints = typing.get_type_hints(kind)
    return kind(*[value_of(hints[name], random) for name in kind.__struct_fields__])


@pytest.mark.parametrize("kind", RECORDS, ids=lambda kind: kind.__name__)
def test_every_record_survives_an_encode_decode_round_trip(kind: type[Record]) -> None:
    random = Random(kind.__name__)
    for _ in range(20):
        record = record_of(kind, random)
        text = encode(record)
        back = decode(text)
        assert back == record
        assert type(back) is kind
        assert encode(back) == text


@pytest.mark.parametrize("kind", RECORDS, ids=lambda kind: kind.__name__)
def test_decode_validates_like_from_plain_even_after_a_valid_record_of_the_same_type(
    kind: type[Record],
) -> None:
    text = encode(record_of(kind, Random(kind.__name__)))
    decode(text)
    plain = json.loads(text)
    values = ([], [None], [True], [1], [1.0], [2**62], ["1"], [[]], [{}])
    for at in range(len(plain) + 1):
        for changed in (plain[:at], *[plain[:at] + each + plain[at + 1 :] for each in values]):
            try:
                expected = from_plain(changed)
            except WireError:
                with pytest.raises(WireError):
                    decode(json.dumps(changed))
            else:
                assert repr(decode(json.dumps(changed))) == repr(expected)


def test_nested_records_keep_their_types() -> None:
    entry = Entry(2, 7, "command", '{"a": 1}', "chain")
    append = Append(2, 6, 1, (entry, entry), 5, 4, 9, transferring=False, previous_chain="before")
    envelope = Envelope("group", 1, "i1", append)
    assert decode(encode(envelope)) == envelope


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "no JSON"),
        ("{", "no JSON"),
        ("null", "expected a record"),
        ("7", "expected a record"),
        ('"Append"', "expected a record"),
        ("[]", "expected a record"),
        ("[7]", "expected a record"),
        ('["Nobody", 1]', "unknown record 'Nobody'"),
        ('["Record"]', "unknown record 'Record'"),
        ('["StaleEpoch"]', "StaleEpoch: .*length 2"),
        ('["StaleEpoch", 1, 2]', "StaleEpoch: .*length 1"),
        ('["StaleEpoch", "1"]', r"StaleEpoch: Expected `int`, got `str` - at `\$\[1\]`"),
        ('["StaleEpoch", 1.5]', "Expected `int`"),
        ('["StaleEpoch", true]', "Expected `int`"),
        ('["StaleEpoch", null]', "Expected `int`"),
        ('["StaleEpoch", 4611686018427387904]', "Expected `int` <="),
        ('["StaleEpoch", 123456789012345678901234567890]', "Expected `int` <="),
        ('["Invalidate", "s", 1, "keys"]', r"at `\$\[3\]`"),
        ('["Invalidate", "s", 1, [1]]', r"at `\$\[3\]\[0\]`"),
        ('["Invalidate", "\\ud800", 1, []]', "no JSON"),
        ('["Renew", "h", "s", NaN]', "no JSON"),
        ('["Renew", "h", "s", 1e999]', "no JSON"),
        ('["ShowBootstrapEntry", ["StaleEpoch", 1]]', r"at `\$\[1\]"),
        ('["ShowBootstrapEntry", 7]', r"at `\$\[1\]`"),
        ('["StatePart", "g", 0, [], 1, 1, "c", [[0]], 0, 0, 1, "d"]', r"at `\$\[7\]\[0\]`"),
        ('["Envelope", "g", 1, "i", ["Nobody"]]', "unknown record 'Nobody'"),
        ('["Envelope", "g", 1, "i", ["StaleEpoch", true]]', "Envelope: StaleEpoch: Expected `int`"),
        ('["Envelope", "g", 1, "i", 7]', "Envelope: expected a record"),
        ("[" * 100_000, "no JSON"),
        ('["Envelope", "g", 1, "i", ' * 2000 + "null" + "]" * 2000, "recursion"),
        (b"\xff\xfe", "no JSON"),
    ],
)
def test_malformed_text_raises_a_wire_error_that_gives_the_reason(
    text: str | bytes, reason: str
) -> None:
    with pytest.raises(WireError, match=reason):
        decode(text)


def test_truncated_or_corrupted_text_either_decodes_or_raises_a_wire_error() -> None:
    random = Random(5)
    record = record_of(Append, random)
    text = encode(record)
    for _ in range(500):
        place = random.randrange(len(text))
        bad = random.choice((text[:place], text[:place] + random.choice('[]{}",0x') + text[place:]))
        try:
            decode(bad)
        except WireError:
            continue


def test_an_integer_is_accepted_for_a_float_field() -> None:
    """JSON has one number type, so a float without a fraction may lose its decimal point."""
    assert decode('["Renew", "h", "s", 5]') == Renew("h", "s", 5.0)


@pytest.mark.parametrize(
    "record", [Renew("h", "s", float("nan")), Renew("h", "s", float("inf")), Renew("\ud800", "", 0)]
)
def test_encoding_rejects_nan_infinity_and_lone_surrogates(record: Record) -> None:
    """No receiver could decode these values."""
    with pytest.raises(ValueError, match=r"float|surrogates"):
        encode(record)


def test_a_new_record_class_needs_no_registration() -> None:
    kind = type("OfThisTestAlone", (Record,), {}, frozen=True)
    assert decode(encode(kind())) == kind()


def test_two_record_classes_cannot_share_a_name() -> None:
    """Only the name identifies a record's class on the wire."""
    with pytest.raises(ValueError, match="two records are called StaleEpoch"):
        type("StaleEpoch", (Record,), {})


def test_the_encoding_of_a_command_never_changes() -> None:
    """The log's hash chain covers the encoded text. With another encoding, a replica would disagree
    with its own journal and with replicas of other versions. A change needs a new journal
    format."""
    sale = Sale(7, "request-ä", "2", 3, "buy", 1_099, 1_700_000_000_000, "0f0f")
    chain = "before"
    for command, text, expected in (
        (
            Take(TakeStock("2", 3, "buy", 'r"\\/\x7f', "orders", 4, 1_700_000_000_500), 5),
            '["Take",["TakeStock","2",3,"buy","r\\"\\\\/\x7f","orders",4,1700000000500],5]',
            "f1547884ee1b4625ac86ee1aaa617c0e",
        ),
        (
            Change(ChangeItem("é😀\u2028\n\x01", None, -5, "r"), 0),
            '["Change",["ChangeItem","é😀\u2028\\n\\u0001",null,-5,"r"],0]',
            "beba3a70b7fab23df0fa8d9ca36d6eab",
        ),
        (
            RecordSales((sale,)),
            '["RecordSales",[["Sale",7,"request-ä","2",3,"buy",1099,1700000000000,"0f0f"]]]',
            "bfc0e47b4f2f05fe64efe6b827656e59",
        ),
    ):
        assert encode(command) == text
        chain = chain_hash(chain, 2, 9, "command", text)
        assert chain == expected


def test_encoded_text_is_compact_and_escapes_only_what_json_requires() -> None:
    """`log.wire_bytes` relies on this to compute an entry's size in a message."""
    text = encode(Invalidate("ä", 1, ("item:1",)))
    assert text == '["Invalidate","ä",1,["item:1"]]'
    assert json.loads(text)[3] == ["item:1"]
