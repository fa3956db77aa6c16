"""Finds the rows of a CSV file whose status is not known to mean that the bank booked them."""
from __future__ import annotations

import functools
import re
from collections import Counter

from .bank_columns import Columns, plain, spaced
from .text import quoted


def words(text: str) -> set[str]:
    return set(map(plain, text.split(",")))


# A column that mostly has one of these is a status column, whatever its name.
CLEARLY_BOOKED = words(
    "booked,posted,completed,settled,cleared,executed,succeeded,successful,success,gebucht,"
    "ausgeführt,abgeschlossen,geboekt,uitgevoerd,voltooid,comptabilisé,exécuté,contabilizado,"
    "completado,contabilizzato,eseguito,bokförd")
BOOKED = CLEARLY_BOOKED | words(
    "book,acsc,accc,complete,paid,paid out,processed,done,ok,credited,debited,reconciled,captured,"
    "available,verbucht,bezahlt,erfolgreich,durchgeführt,verwerkt,betaald,comptabilisée,exécutée,"
    "effectué,effectuée,terminé,terminée,payé,réglé,contabilizada,completada,ejecutado,ejecutada,"
    "realizado,realizada,liquidado,liquidada,pagado,contabilizzata,eseguita,completato,completata,"
    "pagato,concluído,concluída,efetivado,efetivada,pago,bokført,bogført,utförd,utført,udført,"
    "toteutunut,zaksięgowana,zrealizowana,zaúčtováno,provedeno,tamamlandı,исполнен,исполнено,"
    "проведен,проведено,выполнен,выполнено,成功,交易成功,已完成,完了,완료")
# These raise a question in any unused column, even if the balance includes the row.
NOT_BOOKED = words("pending,reverted,declined,failed,denied,cancelled,canceled,vorgemerkt")
REJECTED = words(
    "rejected,refused,rjct,pdng,voided,unsuccessful,not booked,abgelehnt,zurückgewiesen,"
    "fehlgeschlagen,ausstehend,geweigerd,afgewezen,mislukt,rejeté,refusé,en attente,rechazado,"
    "rechazada,pendiente,rifiutato,respinto,rejeitado,recusado,pendente")
# These can also be the type of a booked row, so they count only where most rows are called booked.
UNDONE = words("returned,reversed,bounced,recalled,unpaid,storniert")
YES, NO = words("true,yes,y,1,ja,oui"), words("false,no,n,0,nein,non")
TRACE_STATUS = "trace id status"  # of a payout's tracking number, even if it says "pending"
CELL_LENGTH_MAX = 40  # of a known status, and of one in a message
_FILLER = re.compile(r"^(?:payment|payout|transaction|transfer|umsatz|zahlung) | ?successfully ?")
_STATUS = re.compile(r"status|\b(?:sts|stat|statut|etat|situacao|situacion|esito|zustand|stav|stan|"
                     r"tila|durumu?|result|resultat|resultado|ergebnis|outcome)\b|статус|состояние|"
                     r"状态|狀態|状態|ステータス|" + plain("상태"))
_STATUS_OR_REGION = re.compile(r"\b(?:state|estado|stato)\b")
_ADDRESS = re.compile(r"\b(?:city|town|zip|postal|postcode|ciudad|cidade|citta)\b")
_OTHER_SUBJECT = re.compile(
    r"adress|\bat$|\b(?:address|billing|shipping|province|merchant|customer|account|konta|uctu|"
    r"dispute|receipt|invoice|tax|vat|kyc|avs|cv[cv]|3ds|reconciliation|review|export|sync|date|"
    r"time|updated|changed|reason)\b(?! (?:payment|payout|transaction|transfer)\b)")


@functools.lru_cache(maxsize=256)
def status_word(cell: str) -> str:
    return _FILLER.sub("", plain(cell)) if len(cell) <= CELL_LENGTH_MAX else cell


class Statuses:
    """A column whose values the user has selected with --where NAME=VALUE is not checked."""

    def __init__(self, columns: Columns) -> None:
        self.columns = columns
        selected = {at for at, equal, _ in columns.filters if equal}
        self.names = {at: spaced(columns.name(at)).removeprefix("is ")
                      for at in columns.others if at not in selected
                      and not spaced(columns.name(at)).endswith(TRACE_STATUS)}
        self.possible = {at for at, name in self.names.items() if not _OTHER_SUBJECT.search(name)}
        self.named = {at for at in self.possible if _STATUS.search(self.names[at])}
        has_address = any(_ADDRESS.search(spaced(name)) for name in columns.names)
        self.states = {at for at in self.possible
                       if _STATUS_OR_REGION.search(self.names[at]) and not has_address}
        self.rows = 0
        self.booked: Counter[int] = Counter()  # by column
        self.maybe_booked: Counter[int] = Counter()
        self.likely = {at for at in self.possible if _STATUS_OR_REGION.search(self.names[at])}
        self.first_other: dict[int, tuple[int, str]] = {}  # by column: a line and its cell

    def question(self, at: int, cell: str) -> str:
        name, value = self.columns.name(at), cell[:CELL_LENGTH_MAX]
        if status_word(cell) not in NOT_BOOKED | REJECTED | UNDONE:
            return (f"it may not be booked: its status {quoted(cell)} is unknown. If that means "
                    f"booked, read such rows with --where '{name}={value}', and repeat the option "
                    "for every other booked status, because the remaining rows are skipped. If it "
                    f"means not booked, skip such rows with --where '{name}!={value}'. To read all "
                    f"rows, pass --ignore '{name}'")
        return (f"it may not be booked: its status is {quoted(cell)}. Skip such rows with --where "
                f"'{name}!={value}'. To read them, give each booked status with --where "
                f"'{name}=VALUE', or pass --ignore '{name}'")

    def check(self, number: int, cells: list[str], has_balance: bool) -> None:
        """The balance after a row proves more than an unknown word does."""
        self.rows += 1
        for at, name in self.names.items():
            word = status_word(cell := cells[at] if at < len(cells) else "")
            is_status = at in self.named or (at in self.states and len(word) != 2)  # not NY
            if word in NOT_BOOKED or (is_status and word in REJECTED):
                raise ValueError(self.question(at, cell))
            if word in BOOKED:
                self.booked[at] += is_status or word in CLEARLY_BOOKED
                self.maybe_booked[at] += word != "ok"  # that is also Oklahoma
            elif at in self.possible and not has_balance:
                if (is_status and cell not in ("", "-")) or word in REJECTED or \
                        (word in NO and name in CLEARLY_BOOKED) or \
                        (word in YES and (name in NOT_BOOKED or name in REJECTED)):
                    raise ValueError(self.question(at, cell))
                if word in UNDONE:
                    self.likely.add(at)
                if cell or is_status:
                    self.first_other.setdefault(at, (number, cell))

    def finish(self) -> None:
        """Asks about the exceptions in a column that calls at least half of the rows booked."""
        for at, (number, cell) in self.first_other.items():
            if 2 * max(self.booked[at], self.maybe_booked[at] * (at in self.likely)) >= self.rows:
                raise ValueError(f"line {number}: {self.question(at, cell)}")
