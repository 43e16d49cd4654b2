"""`emporium token archive`."""

from emporium.cli.main import main
from emporium.core.ops.config.token_files import archive_token


def test_it_prints_a_token_for_each_operator_token(tmp_path, capsys):
    """A file has two during a rotation. A missing or empty file gives none."""
    file, tokens = tmp_path / "operator-token", ["n" * 32, "o" * 32]
    command = ["token", "archive", str(file)]
    assert main(command) == 1
    file.touch()
    assert main(command) == 1
    file.write_text("\r\n".join(tokens))
    assert main(command) == 0
    assert capsys.readouterr().out.split() == list(map(archive_token, tokens))
