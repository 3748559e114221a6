using System.Net;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>Where a node of a Forwarded field comes from.</summary>
/// <param name="Quoted">Also where its text needs no quotes.</param>
internal sealed record ForwardedNode(string Key, SampleExpression Name, SampleExpression? Port, bool Quoted);

/// <summary>option forwarded: this hop, behind those that the request tells of already (RFC 7239, 4).</summary>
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
            // The client wrote it: it must not end the quotes, and go on with a "for" of its own.
            string text = host.Evaluate(scope, SampleType.Str, out var sample) ? ByteText.Of(sample.Bytes) : "";
            pairs.Add($"host=\"{(ForwardedText.IsHost(text) ? text : "")}\"");
        }

        pairs.AddRange(nodes.Select(node => Pair(scope, node)));
        int last = -1;
        while (m.Find("forwarded"u8, last + 1) is >= 0 and var next)
        {
            last = next;
        }

        string before = last < 0 ? "" : ByteText.Of(m.Lines[last].ValueBytes) + ",";
        if (last >= 0)
        {
            m.RemoveAt(last);
        }

        byte[] all = ByteText.Bytes(before + string.Join(';', pairs));
        byte* name = run.Keep("forwarded"u8), value = run.Keep(all);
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
