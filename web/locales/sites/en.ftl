reason-cookies-rotated = were withdrawn by the site; export new ones from a private browser window, then close that window
reason-login-rotated = The site requires a login, but it has withdrawn the cookies in { $file }. Export new ones from a private browser window, then close that window.
reason-site-no-test = Only youtube.com, nicovideo.jp and bilibili.com can be tested.
