using Buoy.Balancer.Configuration;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Loading;

/// <summary>
/// Parses the configuration lines of one extension, such as Lua or SPOE, during one load. Each method is offered the
/// current line, and returns false or null if it does not belong to the extension.
/// </summary>
internal abstract class ConfigurationExtension
{
    /// <summary>
    /// Creates the parsers of all extensions. The top layer sets it, because the loader must not depend on them.
    /// </summary>
    public static Func<LoadingContext, ConfigurationExtension[]> Create { get; set; } = static _ => [];

    /// <summary>
    /// The objects that run with the balancer. Empty if the configuration does not use the extension.
    /// </summary>
    public virtual IEnumerable<IExtension> Parts => [];

    public virtual bool ParseGlobal() => false;

    /// <summary>The parser for the lines of a section that begins here.</summary>
    public virtual Action? BeginSection() => null;

    /// <summary>Called for each line of a proxy, or with null for one of defaults, whoever parses it.</summary>
    public virtual void SeeLine(ProxyBuilder? proxy)
    {
    }

    public virtual bool ParseProxy(RuleSection section) => false;

    public virtual Func<ActionReader, RuleAction?>? FindAction(string ruleset, string name) => null;

    /// <summary>Returns the service that <c>use-service</c> names, or null.</summary>
    public virtual IExtension? FindService(string name, bool http) => null;

    /// <summary>Called when all files have been read. Rules and servers may still be changed.</summary>
    public virtual void Finish(IReadOnlyList<ProxyBuilder> proxies)
    {
    }
}
