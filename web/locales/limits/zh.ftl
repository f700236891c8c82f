
## Large files

download-too-large = { $size }，文件过大，播放器无法显示（上限 { $n } MB）
js-danmaku-left-out = 弹幕过多，已均匀省略 { $n } 条。“详情”中的文件包含全部弹幕。
reason-invalid-manifest = 无法保存视频的文件列表：{ $why }。请附上节点日志反馈此问题。
reason-large-subtitles = 超过了字幕的 { $n } MB 上限；文件会保留，但不会显示
history-limit = 也支持 Takeout 的 watch-history.html、ZIP 和 tgz 文件。大小上限为 256 MB，解压后同样适用。
history-too-large = 文件过大，上限为 { $n } MB。如果是压缩包，请解压后只导入历史记录文件。
history-unpacks-too-large = 文件解压后过大，上限为 { $n } MB。请只导入历史记录文件，或导出更短的时间段。
history-too-many-files = 压缩包中的文件过多，上限为 { $n } 个。请解压后只导入历史记录文件。
history-too-many-videos = 文件中的视频过多，上限为 { $n } 个。请导出更短的时间段。
history-damaged = 文件已损坏、不完整或已加密。请重新下载或导出。
history-partly-damaged = 文件有部分损坏或缺失，只使用了可读取的记录。要导入其余记录，请重新导出。
history-unknown-dates = 有 { $n } 条记录的日期无法识别，已使用估计的日期。如需准确日期，请以 JSON 格式导出。
history-advertisements = 已略过 { $n } 条广告。
history-interrupted = 上传已中断，请重新发送。
history-malformed = 请求不是包含文件的完整表单。请通过 multipart 表单的“history”字段发送文件。
history-upload-timed-out = 上传超过了 { $n } 分钟。请将文件压缩为 ZIP，或使用更快的网络。
history-timed-out = 读取文件超过了 { $n } 分钟。请导出更短的时间段。
history-busy = 节点正在导入其他观看历史，请几分钟后再试。
history-no-python = 节点仍在安装读取此文件所需的工具，请几分钟后再试。
history-no-space = 节点的磁盘空间不足，无法处理此文件。请联系站长释放空间。
