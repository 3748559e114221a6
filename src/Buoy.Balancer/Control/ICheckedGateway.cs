using Buoy.Balancer.Configuration;
using Buoy.Http;

namespace Buoy.Balancer.Control;

/// <summary>A server's gateway that can carry HTTP health checks.</summary>
internal interface ICheckedGateway : IExtension
{
    ITranslatedExchange OpenCheck(int bufferSize);
}
