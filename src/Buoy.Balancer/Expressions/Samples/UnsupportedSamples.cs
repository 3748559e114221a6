using System.Text.RegularExpressions;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>
/// Fetches and converters of HAProxy up to 3.4 that Buoy does not have. They are refused as unsupported, and not as
/// typos.
/// </summary>
internal static partial class UnsupportedSamples
{
    public static bool HasFetch(string name) => Fetches().IsMatch(name);

    public static bool HasConverter(string name) => Converters().IsMatch(name);

    /// <summary>The error for a fetch that is not in the registry.</summary>
    public static string OfFetch(string name)
    {
        if (HasFetch(name))
        {
            return $"fetch method '{name}' is not supported yet";
        }

        return $"unknown fetch method '{name}'";
    }

    /// <summary>The error for a converter that is not in the registry.</summary>
    public static string OfConverter(string name)
    {
        if (HasConverter(name))
        {
            return $"converter '{name}' is not supported yet";
        }

        return $"unknown converter '{name}'";
    }

    [GeneratedRegex(@"^(internal\.htx(_blk)?\.\w+"
        + @"|cpu_usage_(grp|proc|thr)|dump_all_vars"
        + @"|fc_saved_syn|ssl_fc_crtname|tgroup"
        + @"|term_events|(last|waiting)_entity|[bf]s\.debug_str|fcgi\.(index|docroot)|spoe\.engine[-_]id"
        + @"|51d\.all|wurfl-get(-all)?|da-csv-fetch)$")]
    private static partial Regex Fetches();

    [GeneratedRegex(@"^(wt6|51d\.single|da-csv-conv|aes_cbc_(dec|enc)"
        + @"|jwt_decrypt_(cert|jwk|secret)|jwt_verify_cert|eth\.(data|dst|hdr|proto|src|vlan)"
        + @"|ip\.(data|df|dst|fp|hdr|proto|src|tos|ttl|ver)"
        + @"|tcp\.(dst|flags|options\.(mss|sack|tsopt|tsval|wscale|wsopt)|options_list|seq|src|win))$")]
    private static partial Regex Converters();
}
