"""Reads the Berka bank transactions and converts them to payments."""
import csv
import gzip
import os
import uuid
from decimal import Decimal

from client import leg

FILE = os.path.join(os.environ.get("PAYLEDGER_DATA", ""), "berka-trans.csv.gz")
NAMESPACE = uuid.UUID("7b1e9b0a-9f5c-4d53-8a43-3d4f0f6f2c11")
SETTLEMENT = {"VKLAD": "cash", "VYBER": "cash", "VYBER KARTOU": "card", "": "interest-and-fees"}


def read_rows():
    with gzip.open(FILE, "rt", encoding="ascii", newline="") as file:
        return list(csv.DictReader(file, delimiter=";"))


def minor(text):
    """Crowns with two decimals as haleru, exactly."""
    value = Decimal(text) * 100
    assert value == int(value), text
    return int(value)


def customer(row):
    return f"customer-{row['account_id']}"


def partner(row):
    """The settlement account on the other side of a row."""
    if row["operation"].startswith("PREVOD"):
        return f"bank-{row['bank']}-{row['account']}"
    return SETTLEMENT[row["operation"]]


def as_payment(row):
    sides = (partner(row), customer(row))
    debit, credit = sides if row["type"] == "PRIJEM" else sides[::-1]
    one = uuid.uuid5(NAMESPACE, row["trans_id"])
    return {"id": str(one), "legs": [leg(debit, credit, minor(row["amount"]))],
            "reference": f"berka-{row['trans_id']}"}
