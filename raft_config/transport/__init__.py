"""Messages between nodes: JSON in signed POST requests to the sites themselves.

All nodes share a secret. Each request is signed with it, together with its path, its time and the
receiver's id, and each reply is signed together with its request. So an outsider cannot forge or
change a message, or redirect it to another node. Nothing is encrypted: that is the task of HTTPS.

This package never retries a request or interprets a message: `node` does that. Start with `client`.
"""
