"""The steps of the applications."""
from sites import INTERNAL


def find_writable_sites(w):
    return [(site,) for site in w.sites if site.list_writable()]


def produce(w, site):
    for producer in site.producers:
        producer.write(site.list_writable(), 3)


def find_transaction_sites(w):
    # A transaction cannot begin while a marker of the previous one waits for a leader.
    return [(site,) for site, in find_writable_sites(w) if site.is_online(*INTERNAL, *site.logs)]


def write_in_transaction(w, site):
    topics = site.list_writable()
    w.retry(lambda: site.transactional.write(topics))


def find_open_transactions(w):
    return [(site,) for site in w.sites if site.transactional.values and site.is_online(*INTERNAL)]


def commit(w, site):
    site.transactional.end(True)


def abort(w, site):
    site.transactional.end(False)


def find_abortable(w):
    return [args for args in find_open_transactions(w) if args in find_transaction_sites(w)]


def abort_by_command(w, site):
    site.run("txn", "abort", site.transactional.transactional_id, "--yes")
    site.transactional.abandon()


def find_groups(w):
    return [(site, group) for site in w.sites if site.list_online() and site.is_online(*INTERNAL) for group in site.groups]


def consume(w, site, group):
    site.groups[group].read(site.list_online())


def stop_consumers(site):
    for group in site.groups.values():
        group.leave()
