from tracekit.monitors import Specification, action, hidden, require


class TwoPhaseCommit(Specification, per="txn"):
    """Two-phase commit, after Gray & Lamport 2006, 3."""

    coordinator: str = ""
    sites: set = set()
    votes: dict = {}
    heard: set = set()  # whose yes has reached the coordinator
    decided: dict = {}

    @action("commit.begin")
    def begin(self, event):
        require(not self.coordinator, f"{event.process} began a transaction that had already begun")
        return self.but(coordinator=event.process, sites=set(event.participants)).vote(event)

    @action("commit.vote_request", vote=...)
    def vote(self, event):
        site = event.process
        require(site not in self.votes, f"{site} voted a second time")
        voted = self.but(votes=self.votes | {site: event.vote})
        if event.vote == "no":
            return voted.decide(site, "abort")
        require(site not in self.decided, f"{site} voted yes after it had aborted")
        return voted

    @hidden
    def receive_vote(self):
        for site, vote in self.votes.items():
            if vote == "yes":
                yield self.but(heard=self.heard | {site})

    @action("commit.*", decision="commit")
    def commit(self, event):
        site = event.process
        if site == self.coordinator:
            require(self.heard == self.sites, f"{site} committed without a yes from every site")
        else:
            require("commit" in self.decided.values(), f"{site} committed, but the coordinator had not")
        return self.decide(site, "commit")

    @action("commit.*", decision="abort", vote=None)
    def abort(self, event):
        site = event.process
        if site != self.coordinator and self.votes.get(site) == "yes":
            require("abort" in self.decided.values(), f"{site} voted yes and then aborted on its own")
        return self.decide(site, "abort")

    def decide(self, site, decision):
        require(self.decided.get(site, decision) == decision, f"{site} changed its decision to {decision}")
        return self.but(decided=self.decided | {site: decision})
