using Buoy.Service;

namespace Buoy.Migrate;

/// <summary>How haproxy.service runs on this machine.</summary>
/// <param name="HasListener">Its files bind a port. Debian's own haproxy.cfg does not.</param>
/// <param name="Config">CONFIG of /etc/default/haproxy.</param>
/// <param name="ExtraOptions">EXTRAOPTS of that file.</param>
internal readonly record struct HaproxyService(bool HasListener, string? Config = null, string? ExtraOptions = null)
{
    /// <summary>The user's own service stays with systemd, and the cluster only checks it.</summary>
    public bool IsKept { get; init; }

    /// <summary>An earlier conversion has made a check with <see cref="KeepalivedLocalServers"/>.</summary>
    public bool HasOwnServerCheck { get; init; }

    /// <summary>The listeners that an earlier conversion has made from virtual servers.</summary>
    public string? ConvertedCfg { get; init; }

    /// <summary>The user says that no service behind the floating IPs has data.</summary>
    public bool IsStateless { get; init; }

    /// <summary>Asks the user whether the service of an instance has no data. Null: there is no terminal.</summary>
    public Func<string, bool>? AskStateless { get; init; }

    /// <summary>The kinds that the user has given to checks.</summary>
    public Dictionary<string, CheckKind>? Kinds { get; init; }

    /// <summary>What ocf:heartbeat:haproxy needs to run the same files. It has no master, so -S is left out.</summary>
    public string CrmParameters()
    {
        string[] words = (ExtraOptions ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries);
        string extra = string.Join(' ', words.Where((word, i) => word != "-S" && (i == 0 || words[i - 1] != "-S")));
        string pairs = CrmText.Pair("conffile", Config) + CrmText.Pair("extraconf", extra);
        return pairs.Length == 0 ? "" : $" params{pairs}";
    }
}
