using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Buoy.Balancer.Extensions.Bandwidth;
using Buoy.Balancer.Extensions.FastCgi;
using Buoy.Balancer.Extensions.ForwardAuth;
using Buoy.Balancer.Extensions.Lua;
using Buoy.Balancer.Extensions.Quic;
using Buoy.Balancer.Extensions.Spoe;
using Buoy.Balancer.Loading;

namespace Buoy.Balancer.Extensions;

/// <summary>The one place that names the extensions.</summary>
internal static class BuiltInExtensions
{
    [ModuleInitializer]
    [SuppressMessage("Usage", "CA2255", Justification = "The loader asks for parsers of a layer above it.")]
    internal static void Register() => ConfigurationExtension.Create = static context =>
    [
        new BandwidthParser(context),
        new FastCgiParser(context),
        new ForwardAuthParser(context),
        new QuicParser(context),
        new SpoeParser(context),
        new PrometheusService(),
        new LuaParser(context),
    ];
}
