"""`archive`: continuously archive a store whose services were started by hand."""

from emporium.admin.archive import program
from emporium.cli.shared.options import Commands


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "archive",
        description="Copy the ledger to an archive until interrupted. The catalog replicas need"
        " EMPORIUM_ARCHIVE. `emporium up --archive` and the Helm chart run their own archivers.",
    )
    program.add_arguments(parser)
    parser.set_defaults(run=lambda arguments, console: program.run(arguments, console.line))
