"""Accounts in an in-memory ZODB. Each request is a transaction on a pooled connection."""

from persistent.mapping import PersistentMapping  # type: ignore[import-not-found]
from service import serve
from ZODB import DB  # type: ignore[import-not-found]
from ZODB.POSException import ConflictError  # type: ignore[import-not-found]

ACCOUNTS = 5
BALANCE = 1000

database = DB(None)


def pay(bank: str, payer: int, payee: int, cents: int) -> str:
    connection = database.open()
    try:
        accounts = connection.root()[bank]
        accounts[payer]["balance"] -= cents
        accounts[payee]["balance"] += cents
        connection.transaction_manager.commit()
    except ConflictError:
        return "conflict"
    finally:
        connection.transaction_manager.abort()
        connection.close()
    return "paid"


def audit(bank: str) -> list[int]:
    with database.transaction() as connection:
        balances = [account["balance"] for account in connection.root()[bank]]
    if sum(balances) != ACCOUNTS * BALANCE:
        raise RuntimeError(f"the books do not balance: {balances}")
    return balances


with database.transaction() as opening:
    opening.root()["bank"] = [PersistentMapping(balance=BALANCE) for _ in range(ACCOUNTS)]
serve(pay, audit)
