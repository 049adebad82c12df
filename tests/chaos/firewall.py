"""An nftables firewall inside the private network namespace of one node."""

import subprocess

NFT = "/usr/sbin/nft"


def nft(cluster, member, script):
    subprocess.run([NFT, "-f", "-"], input=script, text=True, check=True, timeout=20,
                   preexec_fn=cluster.network.entering(member.number))


def reject(cluster, member, hooks):
    """Resets the member's connections with the other nodes; clients are not affected."""
    others = ", ".join(f"10.77.0.{one.number}" for one in cluster.members if one is not member)
    chains = "".join(
        f"chain {hook} {{ type filter hook {hook} priority 0; "
        f"ip {'saddr' if hook == 'input' else 'daddr'} {{ {others} }} "
        "tcp flags & rst == 0 reject with tcp reset; }\n" for hook in hooks)
    nft(cluster, member, f"table ip firewall {{\n{chains}}}\n")
