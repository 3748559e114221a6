using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Linux.Files;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary>Reports the damaged PEM files of a configuration.</summary>
internal static class DamagedFiles
{
    /// <summary>
    /// Warns about each damaged file, even if the configuration has errors, because the damage may explain them.
    /// </summary>
    public static void Warn(LoadingContext context, GlobalConfig? global)
    {
        var store = context.Certificates;
        store.InspectAuthorities();
        foreach (string file in context.Patterns.KeyFiles)
        {
            Inspect(store, file, ReferencedFiles.ReadUtf8);
        }

        // The HTTP client's CA file is not among the files that the cluster nodes share, so it is read directly.
        if (global?.Kept.GetValueOrDefault("httpclient.ssl.ca-file") is { } authorities)
        {
            Inspect(store, authorities, ReferencedFiles.ReadUnlisted);
        }

        Messages(store).ForEach(context.Advise);
    }

    /// <summary>Turns the warnings about damaged files into errors.</summary>
    public static LoadResult Refuse(LoadResult loaded)
    {
        if (loaded.Config is not { Certificates: { Damage.Count: > 0 } store })
        {
            return loaded;
        }

        var messages = Messages(store);
        return new(null,
        [
            .. loaded.Diagnostics.Where(d => !messages.Contains(d.Text)),
            .. messages.Append($"config : {DamagedPemSetting.Advice}")
            .Select(static m => new Diagnostic(Severity.Alert, m)),
        ]);
    }

    private static List<string> Messages(CertificateStore store) =>
    [
        .. store.Damage.Select(d => store.Certificates.GetValueOrDefault(d.Key) is { IsChainCut: true }
            ? $"config : unable to load certificate chain: {d.Value}." : $"config : {d.Value}."),
    ];

    private static void Inspect(CertificateStore store, string file, Func<string, byte[]> read)
    {
        try
        {
            store.Inspect(file, file, read(file));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // A file that cannot be read is left to the code that uses it.
        }
    }
}
