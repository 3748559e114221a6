using Buoy.Balancer.Loading;
using Buoy.Features.Check;
using Buoy.Features.Floor;

namespace Buoy.Features.Setup;

/// <summary>The haproxy.cfg that is on a machine before <c>buoy init</c>.</summary>
internal static class AdoptedFile
{
    /// <summary>
    /// Returns false, and says why, if a cluster would start with the file in spite of an error. A new cluster has no
    /// site to keep up, and would only reject its clients.
    /// </summary>
    public static bool IsUsable()
    {
        List<string> files = [NodeFiles.Balancer];
        if (!File.Exists(NodeFiles.Balancer)
            || ConfigurationLoader.Load(files, LoadOptions.OfThisNode()).Config is not { Mistakes.Count: > 0 })
        {
            return true;
        }

        Array.ForEach(CheckCommand.ErrorsOfBalancer(files), Console.Error.WriteLine);
        Console.Error.WriteLine($"buoy init: correct {NodeFiles.Balancer} first. Nothing was changed");
        return false;
    }
}
