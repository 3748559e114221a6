using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Host;

/// <summary>
/// The report that a worker sends to its master once, when it begins to accept connections. The master needs it because
/// it reads no configuration itself. The format is a line of numbers, followed by texts that each end with a zero byte.
/// A master that is older than its worker reads only the line. The start-up messages come last and have no zero byte,
/// so older masters skip them.
/// </summary>
/// <param name="MaxReloads"><c>mworker-max-reloads</c>, or null for no limit.</param>
/// <param name="NoExitOnFailure">master-worker no-exit-on-failure.</param>
/// <param name="Programs">The program sections.</param>
/// <param name="Environment">Variables that programs get, as <c>NAME=value</c>; empty without programs.</param>
internal sealed record WorkerReport(
    int? MaxReloads, bool NoExitOnFailure, IReadOnlyList<ProgramConfig> Programs, IReadOnlyList<string> Environment)
{
    /// <summary>
    /// Encodes what a worker sends instead of a report when it cannot start. <see cref="Read"/> returns null for it.
    /// </summary>
    public static byte[] Failure(string messages) => Encoding.UTF8.GetBytes("failed\n" + Plain(messages));

    /// <summary>The start-up messages in a report or a failure.</summary>
    public static string Messages(ReadOnlySpan<byte> bytes) =>
        Encoding.UTF8.GetString(bytes[(Math.Max(bytes.IndexOf((byte)'\n'), bytes.LastIndexOf((byte)0)) + 1)..]);

    private static string Plain(string messages) => messages.Replace('\0', ' ');

    /// <summary>Encodes the report for the pipe.</summary>
    public byte[] Write(string messages)
    {
        var s = new StringBuilder().Append(Number(MaxReloads)).Append(NoExitOnFailure ? " 1\n" : " 0\n");
        foreach (var p in Programs)
        {
            foreach (string text in (IEnumerable<string>)
                [p.Name, Number(p.User), Number(p.Group), p.StartOnReload ? "1" : "0", Number(p.Command.Count),
                    .. p.Command])
            {
                s.Append(text).Append('\0');
            }
        }

        s.Append(Programs.Count > 0 ? "\0" : "").AppendJoin("", Environment.Select(e => e + '\0'));
        return Encoding.UTF8.GetBytes(s.Append(Plain(messages)).ToString());
    }

    /// <summary>Decodes a report. Returns null if the worker failed before it was ready.</summary>
    public static WorkerReport? Read(ReadOnlySpan<byte> bytes)
    {
        string all = Encoding.UTF8.GetString(bytes);
        int line = all.IndexOf('\n');
        if (line < 0 || all[..line].Split(' ') is not [var reloads, var noExit])
        {
            return null;
        }

        var texts = new Queue<string>(all[(line + 1)..].Split('\0').SkipLast(1));
        var programs = new List<ProgramConfig>();
        while (texts.TryDequeue(out string? name) && name.Length > 0)
        {
            var user = Parsed(texts.Dequeue());
            var group = Parsed(texts.Dequeue());
            bool again = texts.Dequeue() == "1";
            int words = Parsed(texts.Dequeue()) ?? 0;
            programs.Add(new ProgramConfig(
                name, [.. Enumerable.Range(0, words).Select(_ => texts.Dequeue())], user, group, again));
        }

        return new WorkerReport(Parsed(reloads), noExit == "1", programs, [.. texts]);
    }

    private static string Number(int? n) => n?.ToString(CultureInfo.InvariantCulture) ?? "-";

    private static int? Parsed(string text)
    {
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int n))
        {
            return null;
        }

        return n;
    }
}
