namespace Buoy.Shell.Tests;

/// <summary><c>crm configure edit</c> at a terminal, with a script for an editor.</summary>
public sealed class EditTests
{
    private static readonly string Start = File.ReadAllText(
        Path.Combine(SharedData.Repository, "tests/projects/Buoy.Shell.Tests", "configure", "start.xml"));

    /// <summary>Adds a good line and a bad one the first time, and mends the bad one the second time.</summary>
    private const string Editor = """
        f() { if grep -q primitiv.x $1; then sed -i 's/primitiv x/primitive x/' $1
        else printf 'primitive good haproxy\nprimitiv x haproxy\n' >>$1; fi; }; f
        """;

    [Theory]
    [InlineData("y\r", true)]
    [InlineData("n\r", false)]
    public void Edit_WithAMistake_OffersTheSameTextAgain(string keys, bool kept)
    {
        using var shell = new OfflineShell(Start);
        (int status, string said) = Edit(shell, Editor, keys);
        Assert.Contains("Correct the text?", said);
        Assert.Equal((kept, kept), (status == 0, shell.CibText.Contains("id=\"good\"", StringComparison.Ordinal)));
    }

    [Fact]
    public void Edit_WithAnEditorThatFails_SaysSo()
    {
        using var shell = new OfflineShell(Start);
        (int status, string said) = Edit(shell, "false", "");
        Assert.Equal((1, "ERROR: false: exit status 1: nothing was changed\n"), (status, said));
    }

    [Fact]
    public void Push_OfAnObjectAsXml_KeepsIt()
    {
        using var shell = new OfflineShell(Start);
        Assert.Equal(0, shell.Crm(["configure", "primitive", "lb", "haproxy"]).Status);
        const string text = """
            xml <primitive id="lb" class="ocf" provider="heartbeat" type="haproxy" description="new"/>
            property stonith-enabled=false
            """;
        Assert.Equal(0, shell.Crm(["configure", "load", "push", "-"], text).Status);
        Assert.Contains("description=\"new\"", shell.CibText);
    }

    private static (int Status, string Said) Edit(OfflineShell shell, string editor, string keys)
    {
        var queue = new Queue<char>(keys);
        var output = new StringWriter();
        int status = Crm.Run(["configure", "edit"], TextReader.Null, output, output, new ShellServices
        {
            CibFile = shell.CibFile, ControlSocket = shell.Services.ControlSocket, IsTerminal = static () => true,
            Width = static () => 80, HasColour = static () => false,
            Variable = name => name switch { "EDITOR" => editor, "HOME" => "/nonexistent", _ => null },
            ReadKey = () => queue.Dequeue() is var c && c == '\r'
                ? new ConsoleKeyInfo(c, ConsoleKey.Enter, false, false, false)
                : new ConsoleKeyInfo(c, ConsoleKey.None, false, false, false),
        });
        return (status, output.ToString());
    }
}
