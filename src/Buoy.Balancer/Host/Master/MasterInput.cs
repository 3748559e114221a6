using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Host.Master;

/// <summary>Splits the input of a master CLI session into commands (management manual 9.4).</summary>
internal static class MasterInput
{
    /// <summary>
    /// Moves the commands of complete lines from <paramref name="input"/> to <paramref name="commands"/>. At the end of
    /// the input, the rest counts as a line. A payload stays with the last command of its line.
    /// </summary>
    public static void Take(List<byte> input, bool end, Queue<string> commands)
    {
        string text = ByteText.Of([.. input]);
        int taken = 0;
        for (int at = 0; Line(text, ref at, end) is { } line; taken = at)
        {
            string payload = "";
            if (CliParser.Payload(line) is { End: var last })
            {
                int from = at;
                string? next;
                do
                {
                    next = Line(text, ref at, end);
                }
                while (next is not null && next != last);

                if (next is null && !end)
                {
                    break;
                }

                payload = "\n" + text[from..at];
                if (last.Length > 0 && text.AsSpan(at) is ['\n', ..])
                {
                    at++;
                }
            }

            var found = Split(line);
            found[^1] += payload;

            // Drop empty commands, because clients append ";quit" after a payload.
            found.RemoveAll(c => line.Length > 0 && c.Length == 0);
            found.ForEach(commands.Enqueue);
        }

        input.RemoveRange(0, taken);
    }

    /// <summary>Returns the next line, or null if it is not complete.</summary>
    private static string? Line(string text, ref int at, bool end)
    {
        int stop = text.IndexOf('\n', at);
        if (stop < 0 && !(end && at < text.Length))
        {
            return null;
        }

        string line = stop < 0 ? text[at..] : text[at..stop];
        at = stop < 0 ? text.Length : stop + 1;
        return line.TrimEnd('\r');
    }

    /// <summary>Semicolons separate commands, but <c>@@</c> takes the rest of the line.</summary>
    private static List<string> Split(string line)
    {
        var found = new List<string>();
        int begin = 0;
        for (int i = 0; i < line.Length; i++)
        {
            if (line[i] == '\\')
            {
                i++;
            }
            else if (line[i] == ';' && line.AsSpan(begin).TrimStart() is not ['@', '@', ..])
            {
                found.Add(line[begin..i]);
                begin = i + 1;
            }
        }

        found.Add(line[begin..]);
        return found;
    }
}
