using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Machine;

/// <summary>How haproxy.service is set up on this machine, by /etc/default/haproxy.</summary>
internal static class InstalledBalancer
{
    /// <summary>CONFIG, and each -f of EXTRAOPTS, as haproxy.service reads them.</summary>
    public static List<string> Files()
    {
        string[] extra = (Setting("EXTRAOPTS") ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return [Setting("CONFIG") ?? NodeFiles.Balancer, .. extra.Skip(1).Where((_, i) => extra[i] == "-f")];
    }

    public static string? Setting(string name) => UnitVariables.OfBalancer().GetValueOrDefault(name);

    public static string CrmParameters() => CrmParameters(Setting("CONFIG"), Setting("EXTRAOPTS"));

    /// <summary>
    /// Returns the parameters with which ocf:heartbeat:haproxy runs the same files. It has no master process, so -S is
    /// left out.
    /// </summary>
    public static string CrmParameters(string? config, string? extraOptions)
    {
        string[] words = (extraOptions ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries);
        string extra = string.Join(' ', words.Where((word, i) => word != "-S" && (i == 0 || words[i - 1] != "-S")));
        string pairs = CrmText.Pair("conffile", config) + CrmText.Pair("extraconf", extra);
        return pairs.Length == 0 ? "" : $" params{pairs}";
    }
}
