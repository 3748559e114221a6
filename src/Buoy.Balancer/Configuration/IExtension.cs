namespace Buoy.Balancer.Configuration;

/// <summary>
/// A feature that the lower layers do not name. Each layer asks it for an interface of its own: the engine for
/// <c>IShardExtension</c> or <c>IGateway</c>, the control plane for <c>IControlExtension</c>.
/// </summary>
internal interface IExtension;

/// <summary>It sends body samples on, with other samples, in frames of <c>tune.bufsize</c>.</summary>
internal interface IBodySender : IExtension;
