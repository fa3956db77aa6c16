"""Client for payledger, a replicated double-entry payment ledger."""
from . import types
from ._async import AsyncClient
from ._errors import LedgerError, OutcomeUnknown, Pending, Refused, Unavailable
from ._json import dumps, encode
from ._listing import AsyncListing, Listing, is_final_refusal
from ._sync import Client
from ._tables import VERSION
from ._values import format_amount, id_from, new_id, new_key, parse_amount

__version__ = VERSION
__all__ = [
    "AsyncClient", "AsyncListing", "Client", "LedgerError", "Listing", "OutcomeUnknown", "Pending",
    "Refused", "Unavailable", "dumps", "encode", "format_amount", "id_from", "is_final_refusal",
    "new_id", "new_key", "parse_amount", "types",
]
