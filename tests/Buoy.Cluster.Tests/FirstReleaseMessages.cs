using System.Text;
using System.Text.Json.Nodes;
using Buoy.Tests;

namespace Buoy.Cluster.Tests;

/// <summary>
/// What daemons of the first release tell each other; tests/released/messages.jsonl has what one sent, a line for each
/// kind.
/// </summary>
internal static class FirstReleaseMessages
{
    private static readonly string[] s_later =
        ["Protocol", "ChangedAlone", "QuorateEpoch", "FailedStarts", "FormerNames", "SleptMs", "Yields",
            "RightLeftMs", "Speaks", "QuorateRing", "ProtectsByDefault", "History", "KnownNodes",
            "ProtectsKubernetes"];

    /// <summary>By kind.</summary>
    public static IReadOnlyDictionary<string, string> Recorded { get; } = File.ReadLines(
        Path.Combine(SharedData.Repository, "tests", "released", "messages.jsonl"))
        .ToDictionary(static l => (string)JsonNode.Parse(l)!["k"]!);

    /// <summary>What a daemon of the first release sends, or reads, of a message of today.</summary>
    public static byte[] AsTold(byte[] payload)
    {
        var m = JsonNode.Parse(payload)!.AsObject();
        if ((string?)m["k"] == "state")
        {
            foreach (string name in s_later)
            {
                m.Remove(name);
            }

            m["Fencing"]?.AsObject().Remove("WatchdogMs");
        }

        return Encoding.UTF8.GetBytes(m.ToJsonString());
    }

    /// <summary>
    /// Whether it makes the same of it as today's daemons. It drops other kinds, and takes a resource's fail count for
    /// an attribute beside those of its operations.
    /// </summary>
    public static bool Knows(byte[] payload)
    {
        var m = JsonNode.Parse(payload)!;
        return Recorded.ContainsKey((string)m["k"]!)
            && !((string?)m["k"] == "attribute" && (string?)m["Name"] is { } name
                && name.StartsWith("fail-count-", StringComparison.Ordinal)
                && !name.Contains('#'));
    }
}
