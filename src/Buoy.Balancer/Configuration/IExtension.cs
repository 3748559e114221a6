namespace Buoy.Balancer.Configuration;

/// <summary>
/// A feature that the lower layers do not reference directly. Each layer tests it for an interface of its own: the
/// engine for <c>IShardExtension</c> or <c>IGateway</c>, the control plane for <c>IControlExtension</c>.
/// </summary>
internal interface IExtension;

/// <summary>
/// An extension that forwards body samples, together with other samples, in frames of <c>tune.bufsize</c>.
/// </summary>
internal interface IBodySender : IExtension;
