using Buoy.Features.Machine;
using Buoy.Service;

namespace Buoy.Features.Migrate;

/// <summary>How haproxy.service runs on this machine, and the user's options for a conversion.</summary>
/// <param name="HasListener">Whether its files bind a port. Debian's default haproxy.cfg does not.</param>
/// <param name="Config">CONFIG of /etc/default/haproxy.</param>
/// <param name="ExtraOptions">EXTRAOPTS of that file.</param>
internal readonly record struct HaproxyService(bool HasListener, string? Config = null, string? ExtraOptions = null)
{
    /// <summary>Whether the user's own service stays with systemd, so that the cluster only checks it.</summary>
    public bool IsKept { get; init; }

    /// <summary>Whether an earlier conversion made a check with <see cref="KeepalivedLocalServers"/>.</summary>
    public bool HasOwnServerCheck { get; init; }

    /// <summary>The listeners that an earlier conversion has made from virtual servers.</summary>
    public string? ConvertedCfg { get; init; }

    /// <summary>Whether the user has declared all services behind the floating IPs to be stateless.</summary>
    public bool IsStateless { get; init; }

    /// <summary>
    /// Asks the user whether the service of a VRRP instance is stateless. It is null if there is no terminal.
    /// </summary>
    public Func<string, bool>? AskStateless { get; init; }

    /// <summary>The kinds that the user has given to checks.</summary>
    public Dictionary<string, CheckKind>? Kinds { get; init; }

    public string CrmParameters() => InstalledBalancer.CrmParameters(Config, ExtraOptions);
}
