"""A site with a bucket whose mail is also read by POP3 and JMAP."""

import jmap_client
import line_clients

from bucket_site import BucketSite


class ReadingSite(BucketSite):
    def new_node(self):
        node = super().new_node()
        line_clients.listening(node)
        jmap_client.enable(node)
        return node
