"""What clients ask for. A workload is seeded: the same seed makes the same requests, as far as the
answers, on which some depend, are the same."""

from . import authority, bank, credit, holds, idempotency, register, session, set, topups, transfer

ALL = {module.NAME: module.Load for module in (transfer, holds, bank, register, idempotency, set,
                                                 session, authority, credit, topups)}
