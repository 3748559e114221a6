using System.Text;

namespace Buoy.Splice;

/// <summary>Why a running balancer protects no connection through a section of its configuration.</summary>
/// <param name="Front">The floating IP that the finding applies to. It is empty if it applies to all.</param>
/// <param name="Reason">
/// The reason. <see cref="UnprotectedReason.None"/> means that keywords of the section rule out protection.
/// </param>
/// <param name="Subject">Those keywords, or else the address of the first server with that reason.</param>
public sealed record BackendFinding(string Section, string Front, UnprotectedReason Reason, string Subject)
{
    /// <summary>The limit ensures that all findings fit into one message.</summary>
    public const int MaxFindings = 100;

    /// <summary>Encodes the findings as a zero byte followed by one line per finding.</summary>
    /// <param name="findings">
    /// The findings, or null if they are unknown because no balancer has a floating IP with protection.
    /// </param>
    public static byte[] Write(IEnumerable<BackendFinding>? findings)
    {
        if (findings is null)
        {
            return [0];
        }

        return [0, .. Encoding.UTF8.GetBytes("\n" + string.Concat(findings.Take(MaxFindings)
            .Select(static f => $"{f.Section}\t{f.Front}\t{(byte)f.Reason}\t{f.Subject}\n")))];
    }

    /// <summary>Decodes a message from <see cref="Write"/>. Returns null if the findings are unknown.</summary>
    public static List<BackendFinding>? Read(ReadOnlySpan<byte> message)
    {
        if (message is not [0, (byte)'\n', .. var text])
        {
            return null;
        }

        var findings = new List<BackendFinding>();
        foreach (string line in Encoding.UTF8.GetString(text).Split('\n'))
        {
            if (line.Split('\t') is [var section, var front, var number, var subject, ..]
                && byte.TryParse(number, out byte reason))
            {
                findings.Add(new BackendFinding(section, front, (UnprotectedReason)reason, subject));
            }
        }

        return findings;
    }
}
