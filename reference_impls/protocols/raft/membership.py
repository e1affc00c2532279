"""Membership changes, learners and leadership transfer.

Membership changes follow paper 6 and thesis 4, learners thesis 4.2.1, and leadership transfer
thesis 3.10.
"""

from reference_impls.protocols.raft.log import Configuration, Entry
from reference_impls.protocols.raft.messages import AdminRequest, AdminResponse, TimeoutNow
from reference_impls.protocols.raft.server import ELECTION_TIMEOUT, LEADER, Server
from reference_impls.runtime.effects import SetTimer


class Membership(Server):
    """The part of a server that changes the membership and transfers leadership."""

    def _begin_to_lead(self) -> None:
        super()._begin_to_lead()
        self.goal = None
        self.transfer = ""
        self.handed_over = False

    # Which configuration is in use

    def _use_configuration(self) -> None:
        """Updates the configuration in use after the log or the commit index has changed."""
        self.used, configuration = self._effective()
        if configuration is self.configuration:
            return
        self.configuration = configuration
        self.others = [member for member in configuration.members if member != self.name]
        if self.role == LEADER:
            for other in self.others:
                self.next.setdefault(other, self.log.last_index + 1)
                self.match.setdefault(other, 0)

    def _effective(self) -> tuple[int, Configuration]:
        """The configuration to use: the latest one in the log, whether or not it is committed (6).

        If `effective` is ``apply``, it is the latest one that the server has known to be committed.
        """
        if self.effective == "append":
            return self.configurations[-1]
        known = max(self.commit, self.used)
        return next(pair for pair in reversed(self.configurations) if pair[0] <= known)

    # Changes

    def _on_admin_request(self, sender: str, message: AdminRequest) -> None:
        """The leader accepts the request. It replaces an earlier one that has not been started."""
        self._record()
        if self.role != LEADER or self.transfer:
            self._reply(
                sender,
                AdminResponse(message.number, "redirect", "" if self.transfer else self.leader),
            )
            return
        if message.voters:
            self.goal = (message.voters, message.learners)
        elif message.leader in self.configuration.voters and message.leader != self.name:
            self.transfer = message.leader
            self.handed_over = False
            # Thesis 3.10: if the transfer does not complete within about an election timeout, it is
            # abandoned
            self._effects.append(SetTimer("transfer", ELECTION_TIMEOUT[0]))
        self._reply(sender, AdminResponse(message.number, "ok"))
        self._continue_change()

    def _continue_change(self) -> None:
        """Takes the next step of a change, if one is due and the previous one is committed."""
        if self.role != LEADER:
            return
        if self.transfer:
            self._hand_over()
        elif (self.goal or self.configuration.outgoing) and self._may_change():
            configuration = self._next_configuration()
            if configuration is not None:
                self._append(Entry(self.term, configuration))
                self._record("raft.change_configuration")
                self._replicate()
                self._advance_commit()
        self._step_down_if_removed()

    def _may_change(self) -> bool:
        """Whether the latest configuration is committed, so that only one change runs at a time.

        An entry of this leader's own term must be committed too, or single-server changes are
        unsafe (Ongaro 2015).
        """
        return self.configurations[-1][0] <= self.commit and self._own_term_committed()

    def _own_term_committed(self) -> bool:
        """Whether this leader has committed an entry of its term."""
        return self.commit >= self.no_op

    def _next_configuration(self) -> Configuration | None:
        """The next configuration on the way to the goal, or None if there is none yet."""
        current = self.configuration
        if current.outgoing:  # 6: once the joint configuration is committed, the new one follows
            return Configuration(current.voters, (), current.learners)
        assert self.goal is not None, "only asked for where something is to be done"
        voters, learners = self.goal
        joining = [server for server in voters if server not in current.voters]
        newcomers = [server for server in joining if server not in current.members]
        if newcomers:  # thesis 4.2.1: new servers join as learners first, until they have caught up
            return current._replace(learners=tuple(sorted((*current.learners, *newcomers))))
        if any(self.match.get(server, 0) < self.commit for server in joining):
            return None
        if (voters, learners) == (current.voters, current.learners):
            self.goal = None
            return None
        if voters == current.voters:
            return Configuration(voters, (), learners)
        if self.single:
            return self._change_one_server(current)
        return Configuration(voters, current.voters, learners)

    def _change_one_server(self, current: Configuration) -> Configuration:
        """Thesis 4.1: changes one server, so that the old and new majorities overlap.

        The leader is removed last.
        """
        assert self.goal is not None, "only asked for on the way to it"
        voters, learners = self.goal
        joining = [server for server in voters if server not in current.voters]
        leaving = sorted(
            (s for s in current.voters if s not in voters), key=lambda s: s == self.name
        )
        step = {*current.voters, joining[0]} if joining else {*current.voters} - {leaving[0]}
        rest = {*current.learners, *learners} - step
        return Configuration(tuple(sorted(step)), (), tuple(sorted(rest)))

    def _step_down_if_removed(self) -> None:
        """6: a leader that is not in the new configuration steps down once that is committed.

        It leads until then.
        """
        current = self.configuration
        if not current.outgoing and self.name not in current.voters and self.used <= self.commit:
            self._become_follower(self.term)
            self._record("raft.become_follower")

    # Leadership transfer

    def _hand_over(self) -> None:
        """Thesis 3.10: asks the target to start an election once its log has caught up.

        It may win before the leases expire, so this leader stops using leases (thesis 6.4.1).
        """
        target = self.transfer
        if self.handed_over:
            return
        if self.match.get(target, 0) == self.log.last_index:
            self.handed_over = self.lease_void = True
            self._send(target, TimeoutNow(self.term))
        elif target not in self.waiting:
            self._append_entries(target)
