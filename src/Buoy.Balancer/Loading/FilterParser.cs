using Buoy.Balancer.Filters;
using Buoy.Balancer.Filters.Caching;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Loading;

/// <summary>A <c>filter</c> line. <c>Name</c> is the cache's name for a cache filter, and otherwise empty.</summary>
internal sealed record FilterLine(string Kind, string Name);

/// <summary>The <c>compression</c> and <c>filter</c> lines of a section (configuration manual 4.2, 9).</summary>
internal static class FilterParser
{
    private const string Known =
        "unknown keyword '{0}'. Registered keywords :\n    [CACHE] cache\n    [COMP] compression\n"
        + "    [FCGI] fcgi-app\n    [  OT] opentracing\n    [SPOE] spoe\n    [TRACE] trace";

    public static void Compression(LoadingContext context, ProxySettings settings)
    {
        var whole = settings.Compression ?? new CompressionConfig();
        bool ofRequests = context[1] is "algo-req" or "type-req" or "minsize-req";
        var config = ofRequests ? whole.Request ?? new() : whole;
        var words = context.Words.Skip(2).ToList();
        switch (ofRequests ? context[1].Replace("-req", "-res", StringComparison.Ordinal) : context[1])
        {
            case "algo" or "algo-res" when words.Count == 0:
                context.Alert($"parsing [{context.Place}] : 'compression' expects <algorithm>.");
                return;
            case "algo" or "algo-res":
                foreach (string w in words)
                {
                    if (Algorithm(w) is not { } algorithm)
                    {
                        context.Alert($"'compression' : '{w}' is not a supported algorithm.");
                        return;
                    }

                    config = config with { Algorithms = [algorithm, .. config.Algorithms] };
                }

                break;
            case "type" or "type-res" when words.Count == 0:
                context.Alert("'compression' expects <type>.");
                return;
            case "type" or "type-res":
                config = config with { Types = [.. config.Types, .. words.Select(w => w.ToLowerInvariant())] };
                break;
            case "minsize-res":
                if (words is [var size])
                {
                    long bytes = Units.Size(size, out string rest);
                    if (bytes >= 0 && rest.Length == 0)
                    {
                        config = config with { Smallest = bytes };
                        break;
                    }
                }

                context.Alert($"'compression {context[1]}' expects a size in bytes but got '{context[2]}'.");
                return;
            case "direction" when words is ["request" or "response" or "both"]:
                string way = words[0];
                config = config with { CompressesRequests = way != "response", CompressesResponses = way != "request" };
                break;
            case "direction":
                context.Alert($"'compression direction' expects 'request', 'response' or 'both', got '{context[2]}'.");
                return;
            case "offload":
                config = config with { Offload = true };
                break;
            default:
                context.Alert("'compression' expects 'algo', 'type' or 'offload'");
                return;
        }

        settings.Compression = ofRequests ? whole with { Request = config } : config;
    }

    private static CompressionAlgorithm? Algorithm(string name) => name switch
    {
        "identity" => CompressionAlgorithm.Identity, "gzip" => CompressionAlgorithm.Gzip,
        "deflate" => CompressionAlgorithm.Deflate, "raw-deflate" => CompressionAlgorithm.RawDeflate, _ => null,
    };

    public static void Filter(LoadingContext context, ProxyBuilder? proxy, ProxySettings settings)
    {
        if (proxy is null)
        {
            context.Alert(
                $"parsing [{context.Place}] : a filter is not inherited from defaults. Put it into each proxy.");
            return;
        }

        string kind = context[1];
        string name = context[2];
        int rest = 2;
        switch (kind)
        {
            case "":
                context.Alert(
                    $"parsing [{context.Place}] : missing argument for 'filter' in {proxy.TypeName} '{proxy.Name}'.");
                return;
            case "compression" or "comp-req" or "comp-res" when settings.Filters.Exists(f => f.Kind == kind):
                context.Alert($"proxy '{proxy.Name}' already has a compression filter. Remove this one.");
                return;
            case "compression":
                name = "";
                break;
            case "comp-req":
                name = "";
                settings.Compression = (settings.Compression ?? new()) with { CompressesRequests = true };
                break;
            case "comp-res":
                name = "";
                settings.Compression = (settings.Compression ?? new()) with { CompressesResponses = true };
                break;
            case "cache" when name.Length == 0:
                context.Alert("'filter' : 'cache : expects a <name> argument'");
                return;
            case "cache" when settings.Filters.Contains(new FilterLine(kind, name)):
                context.Alert(
                    $"proxy '{proxy.Name}' already has a filter for the cache '{name}'. Remove this one.");
                return;
            case "cache":
                rest = 3;
                break;
            case "trace":
                name = "";
                rest = Trace(context);
                if (rest < 0)
                {
                    context.Alert("'filter' : ''trace' : 'name' option without value'");
                    return;
                }

                break;
            case "opentracing":
                context.NotSupported($"filter {kind}");
                return;
            default:
                context.Alert($"'filter' : {string.Format(null, Known, kind)}");
                return;
        }

        if (context[rest].Length > 0)
        {
            context.Alert($"'filter {kind}' : unknown keyword '{context[rest]}'.");
            return;
        }

        settings.Filters.Add(new FilterLine(kind, name));
    }

    /// <summary>
    /// Skips the options of <c>filter trace</c>, which traces HAProxy's internals and has no effect here. Returns the
    /// index of the first word that is not such an option, or -1 if <c>name</c> has no value.
    /// </summary>
    private static int Trace(LoadingContext context)
    {
        int i = 2;
        for (; context[i] is "name" or "quiet" or "random-parsing" or "random-forwarding" or "hexdump"; i++)
        {
            if (context[i] == "name" && context[++i].Length == 0)
            {
                return -1;
            }
        }

        return i;
    }

    /// <summary>
    /// Called when all sections have been read. Resolves the cache names, and checks the order of the filters.
    /// </summary>
    public static void Finish(
        LoadingContext context, IReadOnlyList<ProxyBuilder> proxies, IReadOnlyList<HttpCache> caches)
    {
        foreach (var p in proxies)
        {
            var settings = p.Settings;
            var used = References(settings).ToList();
            foreach (string name in settings.Filters.Where(f => f.Kind == "cache").Select(f => f.Name)
                .Concat(used.Select(r => r.Name)).Distinct())
            {
                if (!caches.Any(c => c.Config.Name == name))
                {
                    Alert(p, $"a filter names the cache section '{name}', which does not exist.");
                }
            }

            foreach (var reference in used)
            {
                reference.Cache = caches.FirstOrDefault(c => c.Config.Name == reference.Name);
            }

            CheckOrder(p, used);
            KeepFilteredDirections(settings);
        }

        void Alert(ProxyBuilder p, string text) => context.Add(Severity.Alert,
            $"config : config: {p.TypeName} '{p.Name}': {text}");

        void CheckOrder(ProxyBuilder p, List<CacheReference> used)
        {
            var filters = p.Settings.Filters;
            bool others = filters.Exists(f => f.Kind is not ("cache" or "compression" or "comp-req" or "comp-res"));
            int compression = filters.FindIndex(f => f.Kind is "compression" or "comp-res");
            bool isDeclared = compression >= 0 || filters.Exists(f => f.Kind == "comp-req");
            if (others && !isDeclared && p.Settings.Compression is not null)
            {
                Alert(p, "with other filters, the place of compression must be given. Add the line filter "
                    + "compression.");
            }

            foreach (string name in used.Select(r => r.Name).Distinct())
            {
                if (others && !filters.Contains(new FilterLine("cache", name)))
                {
                    Alert(p, $"with other filters, the place of the cache '{name}' must be given. Add a line filter "
                        + "cache for it.");
                }
            }

            int cache = filters.FindLastIndex(f => f.Kind == "cache");
            if (compression >= 0 && cache > compression)
            {
                Alert(p, "compression must come after the cache. Move its filter line down.");
                Alert(p, $"compression must come after the cache '{filters[cache].Name}'. Move its filter line down.");
            }
        }
    }

    /// <summary>With the filter for only one direction, the other one is not compressed.</summary>
    private static void KeepFilteredDirections(ProxySettings settings)
    {
        bool ofRequests = settings.Filters.Exists(static f => f.Kind is "compression" or "comp-req");
        bool ofResponses = settings.Filters.Exists(static f => f.Kind is "compression" or "comp-res");
        if (ofRequests != ofResponses && settings.Compression is { } config)
        {
            settings.Compression = ofRequests
                ? config with { CompressesResponses = false } : config with { CompressesRequests = false };
        }
    }

    private static IEnumerable<CacheReference> References(ProxySettings settings) =>
        settings.Rules.Request.Concat(settings.Rules.Response).Select(r => r.Action switch
        {
            CacheUseAction use => use.Reference, CacheStoreAction store => store.Reference, _ => null,
        }).OfType<CacheReference>();
}
