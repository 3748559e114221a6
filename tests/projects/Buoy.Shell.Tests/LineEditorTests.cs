using Buoy.Shell.Terminal;

namespace Buoy.Shell.Tests;

/// <summary>Keys in, line out.</summary>
public sealed class LineEditorTests
{
    private static readonly string[] Words = ["primitive", "property", "group", "show"];

    [Theory]
    [InlineData("abc\n", "abc")]
    [InlineData("abc<left><left>X\n", "aXbc")]
    [InlineData("abc<home>X<end>Y\n", "XabcY")]
    [InlineData("one two<^W>three\n", "one three")]
    [InlineData("one two<^U><^Y><^Y>\n", "one twoone two")]
    [InlineData("one two<home><^K>x\n", "x")]
    [InlineData("gr<tab>\n", "group ")]
    [InlineData("pr<tab><tab>i<tab>\n", "primitive ")]
    [InlineData("<up>\n", "last")]
    [InlineData("<up><up>\n", "first")]
    [InlineData("draft<up><down>\n", "draft")]
    [InlineData("<^R>fir\n", "first")]
    [InlineData("abc<back><back>x\n", "ax")]
    [InlineData("abc<^C>new\n", "new")]
    [InlineData("<^D>", null)]
    public void ReadLine_OfKeys_GivesTheLine(string keys, string? expected)
    {
        var history = new LineHistory();
        history.Add("first");
        history.Add("last");
        Queue<ConsoleKeyInfo> queue = new(Keys(keys));
        var output = new StringWriter();
        var editor = new LineEditor(queue.Dequeue, output, () => 40, history, text =>
            [.. Words.Select(w => new Candidate(w))]);
        Assert.Equal(expected, editor.ReadLine("> "));
        Assert.Empty(queue);
    }

    [Fact]
    public void Tab_Twice_ListsWhatIsPossible()
    {
        Queue<ConsoleKeyInfo> queue = new(Keys("p<tab><tab>\n"));
        var output = new StringWriter();
        new LineEditor(queue.Dequeue, output, () => 80, new LineHistory(), _ =>
            [new Candidate("primitive", "a resource"), new Candidate("property", "an option")]).ReadLine("> ");
        Assert.Contains("  primitive  a resource\n", output.ToString());
    }

    private static IEnumerable<ConsoleKeyInfo> Keys(string text)
    {
        for (int i = 0; i < text.Length; i++)
        {
            if (text[i] == '<')
            {
                int end = text.IndexOf('>', i);
                string name = text[(i + 1)..end];
                i = end;
                yield return name[0] == '^'
                    ? new ConsoleKeyInfo((char)(name[1] - '@'), Enum.Parse<ConsoleKey>(name[1..]), false, false, true)
                    : new ConsoleKeyInfo('\0', name switch
                    {
                        "left" => ConsoleKey.LeftArrow, "home" => ConsoleKey.Home, "end" => ConsoleKey.End,
                        "tab" => ConsoleKey.Tab, "up" => ConsoleKey.UpArrow, "down" => ConsoleKey.DownArrow,
                        _ => ConsoleKey.Backspace,
                    }, false, false, false);
            }
            else
            {
                yield return text[i] == '\n' ? new ConsoleKeyInfo('\r', ConsoleKey.Enter, false, false, false)
                    : new ConsoleKeyInfo(text[i], ConsoleKey.None, false, false, false);
            }
        }
    }
}
