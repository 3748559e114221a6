using System.Text;

namespace Buoy.Balancer.Control.Cli;

/// <summary>Splits a line of the runtime API into commands and words.</summary>
public static class CliParser
{
    private const int MaxPattern = 7;

    private static readonly byte[][] Edits =
    [
        .. new[] { "set weight ", "set map ", "add map ", "del map ", "add acl ", "del acl " }
            .Select(Encoding.ASCII.GetBytes),
    ];

    /// <summary>Whether the input is one command that neither reads a counter nor logs one.</summary>
    public static bool OnlyEditsListOrWeight(ReadOnlySpan<byte> input)
    {
        if (input.IndexOfAny(";\n"u8) != input.Length - 1)
        {
            return false;
        }

        foreach (byte[] edit in Edits)
        {
            if (input.StartsWith(edit))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// If the line ends in <c>&lt;&lt;</c> or <c>&lt;&lt;PATTERN</c>, returns its commands and the line that will end
    /// the payload. Otherwise returns null. Clients often send an empty line after the pattern, which is not a command.
    /// </summary>
    public static (string Commands, string End)? Payload(string line)
    {
        int at = line.LastIndexOf(' ');
        if (at >= 0 && line.AsSpan(at) is [' ', '<', '<', .. { Length: <= MaxPattern } end])
        {
            return (line[..at], end.ToString());
        }

        return null;
    }

    /// <summary>Splits commands at ';' and words at blanks. A backslash escapes the next character.</summary>
    public static IReadOnlyList<string[]> Split(string line)
    {
        var commands = new List<string[]>();
        var words = new List<string>();
        var word = new StringBuilder();
        bool has = false;
        void EndWord()
        {
            if (has)
            {
                words.Add(word.ToString());
                word.Clear();
                has = false;
            }
        }

        for (int i = 0; i < line.Length; i++)
        {
            char c = line[i];
            if (c == '\\' && i + 1 < line.Length)
            {
                word.Append(line[++i]);
                has = true;
            }
            else if (c is ' ' or '\t')
            {
                EndWord();
            }
            else if (c == ';')
            {
                EndWord();
                commands.Add([.. words]);
                words.Clear();
            }
            else
            {
                word.Append(c);
                has = true;
            }
        }

        EndWord();
        if (words.Count > 0 || commands.Count == 0)
        {
            commands.Add([.. words]);
        }

        return commands;
    }
}
