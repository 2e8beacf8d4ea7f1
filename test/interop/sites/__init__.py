"""Generated mail sites, for migrate_sites.py.

    plan.py      what a seed stands for
    dovecot.py   builds it on a real Dovecot
    cyrus.py     builds it on a real Cyrus
    client.py    what users do and see, on any server
    move.py      the administrator's steps from the manual
    judge.py     differences, and whether a finding names them
"""
