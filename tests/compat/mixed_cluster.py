"""A cluster in which the node named "old" is a broker of 0.3.0."""

import released
from cluster import Cluster
from daemons import Daemon


class Mixed(Cluster):
    def launch(self, node):
        if node.name != "old":
            return super().launch(node)
        return Daemon(*self.flags_of(node), listen=node.listen, **self.options_of(node),
                      program=released.shardbusd("0.3.0"))
