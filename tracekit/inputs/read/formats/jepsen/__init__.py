"""Jepsen's histories, as EDN or JSON (`history`) and as lines of its log (`log`)."""
