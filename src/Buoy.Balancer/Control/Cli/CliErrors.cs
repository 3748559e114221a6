using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// <c>show errors</c> (management manual 9.3): the last requests and responses that were not valid HTTP.
/// </summary>
internal static class CliErrors
{
    /// <summary>The number of characters in a line of the dump.</summary>
    private const int Width = 70;

    /// <summary>show errors [PROXY] [request|response]; -1 means all proxies.</summary>
    public static CliReply Show(CliContext c, string[] words)
    {
        string name = words.Length > 2 ? words[2] : "-1";
        var only = name == "-1" ? null : c.Plane.FindProxyOrId(ProxySide.Either, name);
        if (only is null && name != "-1")
        {
            return CliReply.Error("No such proxy.");
        }

        string which = words.Length > 3 ? words[3] : "";
        var errors = c.Plane.State.Errors;
        var s = new StringBuilder("Total events captured on [");
        Logging.SessionLine.Date(s, DateTimeOffset.UtcNow);
        s.Append(CultureInfo.InvariantCulture, $"] : {errors.Count}\n");
        foreach (var e in c.Plane.Proxies.SelectMany(
            p => errors.Of(p.Config.Index, which != "response", which != "request"))
            .Where(e => only is null || only.Config.Index == e.Frontend || only.Config.Index == e.Backend))
        {
            Write(s, c, e);
        }

        return new CliReply(s.ToString());
    }

    private static void Write(StringBuilder s, CliContext c, CapturedError e)
    {
        string Name(int proxy)
        {
            if (proxy < 0)
            {
                return "<NONE> (#-1)";
            }

            return FormattableString.Invariant(
                $"{c.Plane.Proxies[proxy].Config.Name} (#{c.Plane.Proxies[proxy].Config.Id})");
        }

        var config = c.Plane.State.Config;
        string server = "<NONE> (#-1)";
        if (e.Server >= 0)
        {
            server = FormattableString.Invariant($"{config.Servers[e.Server].Name} (#{config.Servers[e.Server].Id})");
        }

        s.Append(" \n[");
        Logging.SessionLine.Date(s, e.Time);
        s.Append(e.Request
            ? $"] frontend {Name(e.Frontend)}: invalid request\n  backend {Name(e.Backend)}"
            : $"] backend {Name(e.Backend)}: invalid response\n  frontend {Name(e.Frontend)}");
        int size = config.Global.BufferSize;
        s.Append(CultureInfo.InvariantCulture,
            $", server {server}, event #{e.Number}, src {e.Client?.ToString() ?? "unix:1"}\n")
            .Append(CultureInfo.InvariantCulture,
                $"  buffer starts at 0 (including 0 out), {size - e.Bytes.Length} free,\n")
            .Append(CultureInfo.InvariantCulture,
                $"  len {e.Bytes.Length}, wraps at {size}, error at position {e.At}\n  \n");
        for (int at = 0; at < e.Bytes.Length;)
        {
            s.Append(CultureInfo.InvariantCulture, $"  {at:D5}  ");
            int begin = s.Length;
            for (bool ended = false; !ended && at < e.Bytes.Length && s.Length - begin < Width; at++)
            {
                ended = e.Bytes[at] == '\n';
                s.Append(Escape(e.Bytes[at]));
            }

            s.Append(e.Bytes[at - 1] != '\n' && at < e.Bytes.Length ? "+\n" : "\n");
        }
    }

    private static string Escape(byte b) => b switch
    {
        (byte)'\n' => "\\n", (byte)'\r' => "\\r", (byte)'\t' => "\\t", 0x1b => "\\e", (byte)'\\' => "\\\\",
        >= 0x20 and < 0x7f => ((char)b).ToString(), _ => $"\\x{b:X2}",
    };
}
