using System.Net;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>The expressions for the "by" or "for" node of a Forwarded header.</summary>
/// <param name="Quoted">True if the value is quoted even when its text does not need quotes.</param>
internal sealed record ForwardedNode(string Key, SampleExpression Name, SampleExpression? Port, bool Quoted);

/// <summary>
/// option forwarded: appends this hop to those already in the request's Forwarded header (RFC 7239, 4).
/// </summary>
internal sealed unsafe class ForwardedAction(bool protocol, SampleExpression? host, ForwardedNode[] nodes) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        var scope = run.Scope;
        var m = run.Scope.Request;
        var pairs = new List<string>(4);
        if (protocol)
        {
            pairs.Add(scope.ClientTls is null ? "proto=http" : "proto=https");
        }

        if (host is not null)
        {
            // The host comes from the client, so it must not be able to close the quotes and inject its own "for".
            string text = host.Evaluate(scope, SampleType.Str, out var sample) ? ByteText.Of(sample.Bytes) : "";
            pairs.Add($"host=\"{(ForwardedText.IsHost(text) ? text : "")}\"");
        }

        pairs.AddRange(nodes.Select(node => Pair(scope, node)));
        int last = -1;
        for (int next = m.Find("forwarded"u8, 0); next >= 0; next = m.Find("forwarded"u8, next + 1))
        {
            last = next;
        }

        string before = last < 0 ? "" : ByteText.Of(m.Lines[last].ValueBytes) + ",";
        if (last >= 0)
        {
            m.RemoveAt(last);
        }

        byte[] all = ByteText.Bytes(before + string.Join(';', pairs));
        byte* name = run.Keep("forwarded"u8);
        byte* value = run.Keep(all);
        if (name != null && value != null && m.Add(name, "forwarded".Length, value, all.Length))
        {
            return RuleResult.Continue;
        }

        return RuleResult.Error;
    }

    private static string Pair(SampleScope scope, ForwardedNode node)
    {
        bool found = node.Name.Evaluate(scope, out var sample);
        if (found && sample.IsText && (sample.Bytes.Count((byte)'.') == 3 || sample.Bytes.Contains((byte)':'))
            && IPAddress.TryParse(sample.Bytes, out var address))
        {
            sample.SetAddress(address.GetAddressBytes());
        }

        string text = (found ? ForwardedText.Name(scope, sample) : null) ?? "unknown";
        if (node.Port?.Evaluate(scope, out sample) == true && ForwardedText.Port(scope, sample) is { } port)
        {
            text += ":" + port;
        }

        if (node.Quoted || text.Contains(':'))
        {
            return $"{node.Key}=\"{text}\"";
        }

        return $"{node.Key}={text}";
    }
}
