"""Frames and handshakes under tampering, corruption and version differences."""

import hmac
import json
import struct

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import QueryItem
from emporium.core.net import frames
from emporium.core.net.frames import (
    FROM_ACCEPTOR,
    FROM_CONNECTOR,
    Ask,
    Challenge,
    FrameError,
    FrameReader,
    Introduction,
    MessageAuthenticator,
    Peer,
    Versions,
)

KEY = b"k" * 32
CONNECTOR = Peer("frontend", 0)
SPOKEN = frames.spoken()
CHALLENGE = frames.challenge_of(SPOKEN, Peer("catalog", 1), "aa" * 16)
NONCE = "bb" * 16
OLD, NEW, OTHER = b"the old secret", b"the new secret", b"another secret"


def ask(number: int = 1) -> Ask:
    """Some request."""
    return Ask(number, 1000.0, "trace", QueryItem("1", "local"))


def reader(direction: bytes = FROM_CONNECTOR) -> FrameReader:
    """A reader of one direction, at its first frame."""
    return FrameReader(MessageAuthenticator(KEY, direction))


@given(st.lists(st.integers(1, 50), min_size=1, max_size=8), st.integers(1, 700))
def test_frames_are_reassembled_however_the_byte_stream_is_split(
    numbers: list[int], step: int
) -> None:
    authenticator, incoming = MessageAuthenticator(KEY, FROM_CONNECTOR), reader()
    data = b"".join(authenticator.close(frames.pack(ask(number))) for number in numbers)
    seen = []
    for start in range(0, len(data), step):
        incoming.feed(data[start : start + step])
        while (body := incoming.next_body()) is not None:
            seen.append(frames.unpack(body))
    assert seen == [ask(number) for number in numbers]


@given(st.binary(min_size=1, max_size=130), st.integers(0, 2**64 - 1), st.binary(max_size=300))
def test_the_authentication_code_is_hmac_sha256_of_direction_number_and_body(
    key: bytes, number: int, body: bytes
) -> None:
    data = MessageAuthenticator(key, FROM_ACCEPTOR, number).close(body)
    told = struct.pack(">cQ", FROM_ACCEPTOR, number) + body
    assert data[4:36] == hmac.digest(key, told, "sha256")


@given(st.integers(min_value=4), st.integers(1, 255))
def test_an_altered_frame_is_rejected(position: int, change: int) -> None:
    data = bytearray(MessageAuthenticator(KEY, FROM_CONNECTOR).close(frames.pack(ask())))
    data[4 + position % (len(data) - 4)] ^= change
    incoming = reader()
    incoming.feed(bytes(data))
    with pytest.raises(FrameError, match="frame 0"):
        incoming.next_body()


def test_a_replayed_frame_is_rejected() -> None:
    data = MessageAuthenticator(KEY, FROM_CONNECTOR).close(frames.pack(ask()))
    incoming = reader()
    incoming.feed(data + data)
    assert incoming.next_body() is not None
    with pytest.raises(FrameError, match="frame 1"):
        incoming.next_body()


def test_a_skipped_frame_is_detected() -> None:
    authenticator, incoming = MessageAuthenticator(KEY, FROM_CONNECTOR), reader()
    authenticator.close(frames.pack(ask(1)))
    incoming.feed(authenticator.close(frames.pack(ask(2))))
    with pytest.raises(FrameError, match=r"frame \d"):
        incoming.next_body()


def test_a_frame_reflected_back_to_its_sender_is_rejected() -> None:
    incoming = reader(FROM_ACCEPTOR)
    incoming.feed(MessageAuthenticator(KEY, FROM_CONNECTOR).close(frames.pack(ask())))
    with pytest.raises(FrameError):
        incoming.next_body()


def test_an_oversize_frame_is_rejected_by_its_length_prefix() -> None:
    """The limit is checked before any of the body is buffered."""
    incoming = reader()
    incoming.feed(struct.pack(">I", frames.MAXIMUM_BODY_BYTES + 1))
    with pytest.raises(FrameError, match="8388608"):
        incoming.next_body()


def test_packing_an_oversize_record_raises_a_frame_error() -> None:
    with pytest.raises(FrameError, match=r"\d+ bytes"):
        frames.pack(Ask(1, 1.0, "", "x" * frames.MAXIMUM_BODY_BYTES))


@pytest.mark.parametrize("body", [b"", b"\xff", b"[]", b'["Nothing"]', b'["Ask",1]', b"[" * 9999])
def test_a_body_that_is_not_a_valid_record_raises_a_frame_error(body: bytes) -> None:
    with pytest.raises(FrameError):
        frames.unpack(body)


@pytest.mark.parametrize(
    ("connector", "acceptors", "chosen"),
    [
        ([NEW], [NEW], NEW),
        ([OLD], [NEW, OLD], OLD),
        ([NEW, OLD], [OLD], OLD),
        ([NEW, OLD], [NEW, OLD], NEW),
        ([OLD, NEW], [NEW, OLD], NEW),
    ],
)
def test_both_sides_choose_the_same_shared_secret(
    connector: list[bytes], acceptors: list[bytes], chosen: bytes
) -> None:
    """During a rotation, they use the acceptor's newest secret that the connector also has."""
    introduction = frames.introduce(connector, CHALLENGE, SPOKEN, CONNECTOR, NONCE)
    assert frames.choose_secret(acceptors, CHALLENGE, introduction) == chosen
    answer = frames.welcome(chosen, CHALLENGE, introduction)
    assert frames.confirm_secret(connector, CHALLENGE, introduction, answer) == chosen


def test_a_wrong_secret_is_rejected_on_both_sides() -> None:
    introduction = frames.introduce([OTHER], CHALLENGE, SPOKEN, CONNECTOR, NONCE)
    with pytest.raises(FrameError, match="secret"):
        frames.choose_secret([NEW, OLD], CHALLENGE, introduction)
    answer = frames.welcome(OTHER, CHALLENGE, introduction)
    with pytest.raises(FrameError, match="secret"):
        frames.confirm_secret([NEW, OLD], CHALLENGE, introduction, answer)


def test_a_recorded_handshake_cannot_be_replayed_for_another_challenge() -> None:
    """The acceptor's nonce makes each proof valid for only one connection."""
    recorded = frames.introduce([NEW], CHALLENGE, SPOKEN, CONNECTOR, NONCE)
    fresh = replace(CHALLENGE, nonce="cc" * 16)
    with pytest.raises(FrameError):
        frames.choose_secret([NEW], fresh, recorded)


def test_a_handshake_proof_is_bound_to_its_sender() -> None:
    """Another process cannot use the proof, and it cannot be reflected as the acceptor's proof."""
    introduction = frames.introduce([NEW], CHALLENGE, SPOKEN, CONNECTOR, NONCE)
    other = replace(introduction, role="catalog")
    with pytest.raises(FrameError):
        frames.choose_secret([NEW], CHALLENGE, other)
    reflected = frames.Welcome(introduction.proofs[0])
    with pytest.raises(FrameError):
        frames.confirm_secret([NEW], CHALLENGE, introduction, reflected)


ranges = st.builds(Versions, st.integers(1, 6), st.integers(1, 6))


@given(ranges, ranges)
def test_both_sides_choose_the_newest_common_version(
    acceptor: Versions, connector: Versions
) -> None:
    """Without a common version, the error names both ranges. It does not matter which side
    dials."""
    common = _versions(acceptor) & _versions(connector)
    for one, other in ((acceptor, connector), (connector, acceptor)):
        if common:
            assert frames.choose_version(one, other) == max(common)
            continue
        with pytest.raises(FrameError, match=f"{other}.*{one}"):
            frames.choose_version(one, other)


def _versions(spoken: Versions) -> set[int]:
    return set(range(spoken.oldest, spoken.newest + 1))


@pytest.mark.parametrize(
    ("acceptor", "connector", "version"),
    [((1, 1), (2, 1), 1), ((2, 1), (1, 1), 1), ((2, 1), (2, 1), 2), ((3, 2), (2, 1), 2)],
)
def test_a_complete_handshake_succeeds_with_the_newest_common_version(
    acceptor: tuple[int, int], connector: tuple[int, int], version: int
) -> None:
    """Each side parses the other's records with its own range, and both prove the same choice."""
    accepts, dials = Versions(*acceptor), Versions(*connector)
    sent = frames.challenge_of(accepts, Peer("catalog", 1), "aa" * 16)
    challenge = frames.plain_record(frames.pack(sent), Challenge, dials)
    answer = frames.introduce([NEW], challenge, dials, CONNECTOR, NONCE)
    introduction = frames.plain_record(frames.pack(answer), Introduction, accepts)
    assert introduction.version == version
    assert frames.choose_secret([NEW], sent, introduction) == NEW
    told = frames.welcome(NEW, sent, introduction)
    assert frames.confirm_secret([NEW], challenge, answer, told) == NEW


@pytest.mark.parametrize(("newest", "oldest"), [(2, 1), (4, 1), (3, 2), (2, 2)])
def test_a_version_offer_altered_in_transit_is_rejected(newest: int, oldest: int) -> None:
    """Each proof covers the offer that its side sent or saw, which prevents a downgrade attack."""
    sent = frames.challenge_of(Versions(3, 1), Peer("catalog", 1), "aa" * 16)
    seen = replace(sent, newest=newest, oldest=oldest)
    introduction = frames.introduce([NEW], seen, Versions(4, 1), CONNECTOR, NONCE)
    with pytest.raises(FrameError, match="secret"):
        frames.choose_secret([NEW], sent, introduction)
    told = frames.welcome(NEW, sent, introduction)
    with pytest.raises(FrameError, match="secret"):
        frames.confirm_secret([NEW], seen, introduction, told)
    assert frames.session_key(NEW, sent, introduction) != frames.session_key(
        NEW, seen, introduction
    )


def test_a_version_choice_altered_in_transit_is_rejected() -> None:
    """The proofs of both sides cover the version that the connector chose."""
    versions = Versions(3, 1)
    challenge = frames.challenge_of(versions, Peer("catalog", 1), "aa" * 16)
    sent = frames.introduce([NEW], challenge, versions, CONNECTOR, NONCE)
    lowered = replace(sent, version=2)
    with pytest.raises(FrameError, match="secret"):
        frames.choose_secret([NEW], challenge, lowered)
    told = frames.welcome(NEW, challenge, lowered)
    with pytest.raises(FrameError, match="secret"):
        frames.confirm_secret([NEW], challenge, sent, told)


@pytest.mark.parametrize(
    ("word", "kind", "said"),
    [
        (
            ["Challenge", 99, 98],
            Challenge,
            "98 to 99.* 2 to 3",
        ),
        (["Challenge", 1, 1], Challenge, "1 to 1.* 2 to 3"),
        (["Introduction", 99], Introduction, "version 99\\b.* 2 to 3"),
        (["Introduction", 1], Introduction, "version 1\\b.* 2 to 3"),
    ],
)
def test_an_unsupported_version_is_rejected_with_an_error_that_names_the_versions(
    word: list[object], kind: type[Challenge | Introduction], said: str
) -> None:
    """The version is checked first, because another version's record may have any shape."""
    body = json.dumps([*word, {"new": "shape"}]).encode()
    with pytest.raises(FrameError, match=said):
        frames.plain_record(body, kind, Versions(3, 2))


@pytest.mark.parametrize(
    "body",
    [
        b'["Challenge"]',
        b'["Challenge",1,"catalog",0,"aa"]',
        b'["Challenge",true,true,"catalog",0,"aa"]',
        b'["Challenge",1.0,1,"catalog",0,"aa"]',
        b'["Challenge","1",null,"catalog",0,"aa"]',
        b'["Challenge",1,2,"catalog",0,"aa"]',
        b'["Challenge",' + b"9" * 4000 + b',2,"catalog",0,"aa"]',
    ],
)
def test_a_malformed_challenge_is_rejected_with_a_short_error(body: bytes) -> None:
    with pytest.raises(FrameError) as caught:
        frames.plain_record(body, Challenge, Versions(1, 1))
    assert len(str(caught.value)) < 200


def test_an_unexpected_handshake_record_is_rejected_with_the_reason() -> None:
    with pytest.raises(FrameError, match="expected Challenge, got Welcome"):
        frames.plain_record(frames.pack(frames.Welcome("x")), Challenge, SPOKEN)
    with pytest.raises(FrameError, match="rejected: go away"):
        frames.plain_record(frames.pack(frames.Rejected("go away")), Challenge, SPOKEN)
    with pytest.raises(FrameError, match="JSON"):
        frames.plain_record(b"GET / HTTP/1.1", Challenge, SPOKEN)
