"""One exception class per error of the protocol.

Written by generate_errors.py; do not edit.
"""

from .errors import _BY_CODE, ApplicationError, ShardbusError


class Timeout(ShardbusError, TimeoutError):
    """No reply came before the deadline."""

    code = 1
    retry = "same_call"
    may_have_happened = True


class UnknownOutcome(ShardbusError):
    """The owner or the connection to it was lost after the message was sent."""

    code = 2
    retry = "same_call"
    may_have_happened = True


class NoSuchMethod(ShardbusError):
    """The entity has no handler for this method."""

    code = 3
    retry = "no"
    may_have_happened = False


class NoSuchType(ShardbusError):
    """No node of the cluster hosts this entity type."""

    code = 4
    retry = "after_refresh"
    may_have_happened = False


class HandlerFailed(ShardbusError):
    """The entity's handler threw or answered with an error."""

    code = 5
    retry = "no"
    may_have_happened = True


class Overloaded(ShardbusError):
    """A bounded buffer or a credit on the way was used up."""

    code = 6
    retry = "same_call"
    may_have_happened = False


class MailboxFull(ShardbusError):
    """The entity's mailbox is full."""

    code = 7
    retry = "same_call"
    may_have_happened = False


class TooLarge(ShardbusError):
    """The message is larger than the limit agreed for the session."""

    code = 8
    retry = "no"
    may_have_happened = False


class Malformed(ShardbusError):
    """The bytes are not a valid envelope."""

    code = 9
    retry = "no"
    may_have_happened = False


class BadFrame(ShardbusError):
    """The message has more frames than the protocol allows."""

    code = 10
    retry = "no"
    may_have_happened = False


class UnknownKind(ShardbusError):
    """The envelope's kind is not known here."""

    code = 11
    retry = "no"
    may_have_happened = False


class NoSession(ShardbusError):
    """The sender has no session here and must send HELLO again."""

    code = 12
    retry = "after_refresh"
    may_have_happened = False


class IdentitySet(ShardbusError):
    """The socket has a fixed identity, which is not allowed."""

    code = 13
    retry = "no"
    may_have_happened = False


class VersionMismatch(ShardbusError):
    """The protocol versions do not fit together."""

    code = 14
    retry = "no"
    may_have_happened = False


class ClusterMismatch(ShardbusError):
    """The peer belongs to another cluster."""

    code = 15
    retry = "no"
    may_have_happened = False


class ConfigMismatch(ShardbusError):
    """The settings of the two sides do not fit together."""

    code = 16
    retry = "no"
    may_have_happened = False


class NotAuthorised(ShardbusError):
    """The session has no right to do this."""

    code = 17
    retry = "no"
    may_have_happened = False


class DuplicateNode(ShardbusError):
    """A living node of this name is already in the cluster."""

    code = 18
    retry = "no"
    may_have_happened = False


class StaleIncarnation(ShardbusError):
    """A newer incarnation of this node is known."""

    code = 19
    retry = "no"
    may_have_happened = False


class Busy(ShardbusError):
    """The node takes no more sessions now."""

    code = 20
    retry = "same_call"
    may_have_happened = False


class NotReady(ShardbusError):
    """The node is not part of a deciding cluster yet or any more."""

    code = 21
    retry = "same_call"
    may_have_happened = False


class Expired(ShardbusError):
    """The deadline passed while the message still waited to be sent."""

    code = 22
    retry = "same_call"
    may_have_happened = False


class Stopped(ShardbusError):
    """The node or client is stopping or stopped."""

    code = 23
    retry = "no"
    may_have_happened = False


class WouldDeadlock(ShardbusError):
    """A blocking ask was made on a thread that has to carry its reply."""

    code = 24
    retry = "no"
    may_have_happened = False


class DecodeFailed(ShardbusError):
    """The payload does not have the shape that was asked for."""

    code = 25
    retry = "no"
    may_have_happened = True


class InvalidArgument(ShardbusError):
    """A value handed in is outside its documented range."""

    code = 26
    retry = "no"
    may_have_happened = False


class AddressInUse(ShardbusError):
    """Another process listens on this address."""

    code = 27
    retry = "no"
    may_have_happened = False


class StaleOwner(ShardbusError):
    """The message carries an older generation than this owner has seen."""

    code = 28
    retry = "after_refresh"
    may_have_happened = False


class TooManyHops(ShardbusError):
    """The message was forwarded more often than allowed."""

    code = 29
    retry = "same_call"
    may_have_happened = False


class NoSuchNode(ShardbusError):
    """No member of the cluster has this name."""

    code = 30
    retry = "after_refresh"
    may_have_happened = False


class Unreachable(ShardbusError):
    """No connection to the node could be used."""

    code = 31
    retry = "same_call"
    may_have_happened = False


class Exhausted(ShardbusError):
    """The process has too few descriptors or too little memory for this."""

    code = 32
    retry = "no"
    may_have_happened = False


class NoReply(ShardbusError):
    """The handler ended without answering and gave its reply port to nobody."""

    code = 33
    retry = "no"
    may_have_happened = True


class BadAddress(ShardbusError):
    """The address cannot be used as an endpoint."""

    code = 34
    retry = "no"
    may_have_happened = False


class Internal(ShardbusError):
    """A fault of shardbus itself; please report it with the text."""

    code = 35
    retry = "no"
    may_have_happened = True


class StalePlan(ShardbusError):
    """The cluster has changed since the plan was made."""

    code = 36
    retry = "after_refresh"
    may_have_happened = False


class CallCycle(ShardbusError):
    """The ask is queued behind a handler that is waiting for it."""

    code = 37
    retry = "no"
    may_have_happened = False


class OperationConflict(ShardbusError):
    """The operation id was already used for a different message."""

    code = 38
    retry = "no"
    may_have_happened = False


class ReplyEvicted(ShardbusError):
    """The operation ran before, but its reply is no longer cached."""

    code = 39
    retry = "no"
    may_have_happened = True


class StoreUnavailable(ShardbusError):
    """The store cannot be reached, refused the write, or has leased the shard to another node."""

    code = 40
    retry = "same_call"
    may_have_happened = False


class StoreCorrupt(ShardbusError):
    """The stored data is damaged."""

    code = 41
    retry = "no"
    may_have_happened = False


class RecoveryFailed(ShardbusError):
    """The entity could not be rebuilt from its stored data, which is unchanged."""

    code = 42
    retry = "no"
    may_have_happened = False


class RevisionConflict(ShardbusError):
    """The entity's revision is not the expected one."""

    code = 43
    retry = "no"
    may_have_happened = False


class Rejected(ApplicationError):
    """The entity rejected the call."""

    code = 44
    retry = "no"
    may_have_happened = False


class Cancelled(ShardbusError):
    """The caller cancelled the ask."""

    code = 45
    retry = "no"
    may_have_happened = True


class HistoryExpired(ShardbusError):
    """The events at this position were trimmed or erased."""

    code = 46
    retry = "no"
    may_have_happened = False


class HistoryChanged(ShardbusError):
    """The position is not part of the entity's history."""

    code = 47
    retry = "no"
    may_have_happened = False


ALL = tuple(_BY_CODE.values())
