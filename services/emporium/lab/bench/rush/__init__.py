"""The ticket rush: many buyers, few tickets, and a killed leader."""
