"""The outcomes of all searches as a table in Markdown."""

from dataclasses import dataclass

from known import Bug
from search import Outcome


@dataclass(frozen=True)
class Row:
    bug: Bug
    searches: list[Outcome]
    control: Outcome | None

    def is_found(self) -> bool:
        return 2 * sum(bool(search.code) for search in self.searches) > len(self.searches)

    def cells(self) -> list[str]:
        others = sorted({code for search in self.searches for code in search.others})
        name = f"[{self.bug.name}]({self.bug.source})"
        absent = "not run" if self.bug.control else "none"
        control = of_control(self.control) if self.control else absent
        return [name, *map(of_search, self.searches), ", ".join(others), control]


def effort(outcome: Outcome) -> str:
    unknown = f" ({outcome.unknown} unknown)" if outcome.unknown else ""
    return f"{outcome.runs} seed{'s' * (outcome.runs != 1)}{unknown}, {outcome.cpu_s:.0f} s"


def of_search(outcome: Outcome) -> str:
    if outcome.code:
        return f"{outcome.code}: {effort(outcome)}"
    return f"**{'error' if outcome.error else 'missed'}**: {effort(outcome)}"


def of_control(outcome: Outcome) -> str:
    codes = ", ".join(filter(None, [outcome.code, *outcome.others, outcome.error and "error"]))
    if codes:
        return f"**{codes}**: {effort(outcome)}"
    return f"{'no anomaly' if outcome.runs > outcome.unknown else '**unknown**'}: {effort(outcome)}"


def markdown(head: list[str], rows: list[list[str]]) -> str:
    lines = [head, ["---"] * len(head), *rows]
    return "".join(f"| {' | '.join(cells)} |\n" for cells in lines)


def table(rows: list[Row], first_seeds: list[int]) -> str:
    head = ["bug", *(f"from seed {seed}" for seed in first_seeds), "other anomalies", "control"]
    found = sum(row.is_found() for row in rows)
    total = f"Found in more than half of their searches: {found} of {len(rows)}."
    return markdown(head, [row.cells() for row in rows]) + f"\n{total}\n"
