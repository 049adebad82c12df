"""The README's wallet, with each kind of handler."""

from dataclasses import dataclass

import shardbus


@dataclass
class WalletState:
    total: int = 0


@shardbus.host("wallet", persistence="state")
class Wallet:
    state: WalletState

    def add(self, amount: int) -> int:
        self.state.total += amount
        return self.state.total

    async def add_async(self, amount: int) -> int:
        self.state.total += amount
        return self.state.total

    @shardbus.read_only
    async def balance(self) -> int:
        return self.state.total


@shardbus.host("viewed", persistence="state", view=True)
class ViewedWallet(Wallet):
    def view(self) -> WalletState:
        return self.state


@shardbus.host("distant", persistence="state")
class DistantWallet(Wallet):
    pass
