using System.Net;
using Buoy.Features.Floor;

namespace Buoy.Features.Migrate;

/// <summary>Makes commands of ip-route(8) from virtual_routes.</summary>
internal static class KeepalivedRoutes
{
    /// <summary>
    /// keepalived's routing protocol number. It keeps a passive node from deleting a route of its own that looks the
    /// same.
    /// </summary>
    private const string Protocol = "proto 18";

    /// <summary>Returns the parameters of ocf:buoy:Notify, or an empty string if there is no route.</summary>
    public static string Parameters(List<KeepalivedStatement> instances)
    {
        instances.SelectMany(static i => i.TakeAll("virtual_routes")).Where(static list => list.Inner.Count > 0)
            .ToList().ForEach(static list => list.Remark = "ip adds them on the active node. Unlike keepalived, "
                + "nothing puts a route back that is deleted");
        List<string> routes = [.. instances.SelectMany(static i => i.TakeEntries("virtual_routes")).Select(Route)
            .OfType<string>()];

        // With "prepend", as in keepalived, the routes win over a route of the node that has the same metric.
        string add = string.Join("; ", routes.Select(static r => $"ip route prepend {r} {Protocol}"));
        string delete = string.Join("; ",
            routes.AsEnumerable().Reverse().Select(static r => $"ip route del {r} {Protocol} 2>/dev/null || true"));
        return CrmText.Pair("on_active", add) + CrmText.Pair("on_passive", delete) + CrmText.Pair("on_stop", delete);
    }

    /// <summary>
    /// Returns the route's arguments for ip-route(8), or null after reporting that it cannot be converted.
    /// </summary>
    private static string? Route(KeepalivedStatement entry)
    {
        string type = "", options = "";
        string? target = null;
        for (int i = 0; i < entry.Words.Count; i++)
        {
            string word = entry.Words[i];
            switch (word)
            {
                case "to":
                    break;
                case "blackhole" or "unreachable" or "prohibit":
                    type = $"{word} ";
                    break;
                case "onlink":
                    options += " onlink";
                    break;
                case "src" or "via" or "gw" or "dev" or "metric" or "table" or "scope" or "mtu"
                    when i + 1 < entry.Words.Count && IsPlain(entry.Words[i + 1]):
                    options += $" {(word == "gw" ? "via" : word)} {entry.Words[++i]}";
                    break;
                case var _ when target is null && IsPlain(word)
                    && (word == "default" || IPAddress.TryParse(word.Split('/')[0], out _)):
                    target = word;
                    break;
                default:
                    entry.Refuse($"found '{word}', expected a destination, or src, via, dev, metric, table, scope or "
                        + "mtu with a value. Let notify_master add this route");
                    return null;
            }
        }

        if (target is null)
        {
            entry.Refuse("the route has no destination");
        }

        return target is null ? null : $"to {type}{target}{options}";
    }

    private static bool IsPlain(string word) =>
        word.Length > 0 && word.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or ':' or '/' or '-' or '_');
}
