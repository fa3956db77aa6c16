#!/usr/bin/python3
"""Makes one payment, and handles each way in which it can end."""
import argparse
import sys

from payledger import Client, OutcomeUnknown, Pending, Refused, Unavailable, new_id


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--id", default=new_id(), help="the id of an earlier attempt")
    parser.add_argument("debit")
    parser.add_argument("credit")
    parser.add_argument("amount", type=int, help="minor units: 1999 is 19.99 EUR")
    parser.add_argument("nodes", nargs="*", help="default: PAYLEDGER_NODES")
    args = parser.parse_args()

    with Client(args.nodes or None) as client:
        print(args.id, flush=True)  # an application stores the id with its order here
        try:
            paid = client.pay(id=args.id, debit=args.debit, credit=args.credit, amount=args.amount)
        except Refused as error:
            sys.exit(f"refused: {error}")
        except Pending:
            sys.exit("not paid yet: the payment needs approval")
        except (OutcomeUnknown, Unavailable) as error:
            sys.exit(f"{error}\nRun this command again with --id {args.id}")
    for balance in paid["balances"]:
        print(balance["account"], balance["posted"])


if __name__ == "__main__":
    main()
